//! Fail points at which the operator exits once each, to test crash recovery.
//!
//! They are enabled only if [`crate::config::FAIL_POINTS_VARIABLE`] names a directory that survives
//! process restarts, such as an `emptyDir`. A file there marks each triggered point, so an
//! operation crashes at every step and still completes. Tests read the points from the termination
//! message.

use std::fs::File;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// A distinctive exit code for fail points.
const EXIT_CODE: i32 = 86;
/// The container's termination message file
/// (<https://kubernetes.io/docs/tasks/debug/debug-application/determine-reason-pod-failure/>).
const TERMINATION_MESSAGE: &str = "/dev/termination-log";

/// A position within a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Moment {
    /// After planning, before acting.
    Before,
    /// Halfway through a two-part step.
    Within,
    /// After acting, before writing the status.
    After,
}

impl Moment {
    fn as_str(self) -> &'static str {
        match self {
            Self::Before => "before",
            Self::Within => "within",
            Self::After => "after",
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FailPoints {
    dir: Option<PathBuf>,
}

impl FailPoints {
    pub(crate) fn new(dir: Option<PathBuf>) -> Self {
        Self { dir }
    }

    /// Exits if fail points are enabled and this one has not triggered yet. `step` is a name such
    /// as `retire`.
    pub(crate) fn reach(&self, step: &str, moment: Moment) {
        // Release builds compile the fail points out.
        if !cfg!(debug_assertions) {
            return;
        }
        let Some(dir) = &self.dir else { return };
        let point = format!("{step}-{}", moment.as_str());
        if !is_due(dir, &point) {
            return;
        }
        tracing::warn!(point, "the operator ends itself at a fail point");
        if let Err(error) = std::fs::write(TERMINATION_MESSAGE, triggered(dir).join("\n")) {
            tracing::debug!(%error, "failed to write the termination message");
        }
        std::process::exit(EXIT_CODE);
    }
}

/// Marks a point and returns whether this is its first hit. Returns `false` if marking fails, to
/// avoid a crash loop.
fn is_due(dir: &Path, point: &str) -> bool {
    match File::options().write(true).create_new(true).open(dir.join(point)) {
        Ok(_) => true,
        Err(error) if error.kind() == ErrorKind::AlreadyExists => false,
        Err(error) => {
            tracing::warn!(point, dir = %dir.display(), %error, "failed to remember a fail point");
            false
        }
    }
}

/// Names of the points at which the process has died, this one included, sorted.
fn triggered(dir: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let mut names: Vec<String> =
        entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_point_triggers_once_across_restarts() {
        let dir = tempfile::tempdir().unwrap();
        assert!(is_due(dir.path(), "retire-within"));
        assert!(!is_due(dir.path(), "retire-within"));
        assert!(is_due(dir.path(), "intend-before"));
        assert_eq!(triggered(dir.path()), ["intend-before", "retire-within"]);
    }

    #[test]
    fn never_triggers_if_marker_cannot_be_written() {
        let dir = tempfile::tempdir().unwrap();
        assert!(!is_due(&dir.path().join("missing"), "retire-within"));
    }

    #[test]
    fn disabled_without_directory() {
        FailPoints::new(None).reach("retire", Moment::Before);
    }
}
