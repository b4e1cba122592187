//! The permission to run the code in a connector's configuration.

use crate::settings::WorkerSettings;

pub(super) const NOT_ALLOWED: &str = "this worker does not run JavaScript; its owner can set \
                                      javascript.allowed=true in the worker's configuration";

/// The treatment of a chain's JavaScript transformations. Only `Run` compiles their code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scripts {
    Run,
    Reject,
    /// For a chain that only computes topic names, which scripts cannot change.
    Omit,
}

impl Scripts {
    pub(crate) fn of(settings: &WorkerSettings) -> Scripts {
        if settings.allows_javascript() { Scripts::Run } else { Scripts::Reject }
    }
}

/// `class` is a full class name.
pub(super) fn is_script(class: &str) -> bool {
    class.starts_with("dev.vltava.connect.transforms.JavaScript$")
}
