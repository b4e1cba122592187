//! Validates an edit against the running version before stopping any worker.

use crds::streams_app::resource::RESET;
use serde_json::Value;

use super::dereference::Live;
use super::events::Notice;
use super::validate::{Wanted, refusal};
use crate::config::app_library::AppLibrary;
use crate::kubernetes::conditions::Verdict;
use crate::names::streams_app::APP_FILE;

/// Maximum number of Events per edit.
const MAX_NOTICES: usize = 32;

/// Returns the last applied version of the application.
pub(super) fn running(live: &Live) -> Option<&str> {
    Some(live.config.as_ref()?.data.as_ref()?.get(APP_FILE)?)
}

/// The spec in the file that workers read.
pub(super) fn spec_of(app: &str) -> Option<Value> {
    Some(serde_json::from_str::<Value>(app).ok()?.get_mut("spec")?.take())
}

/// Returns the edit's state change notices, or the verdict that rejects it.
pub(super) fn check(
    library: &dyn AppLibrary,
    wanted: &Wanted,
    live: &Live,
) -> Result<Vec<Notice>, Verdict> {
    let running = running(live).filter(|running| *running != wanted.app);
    let Some((running, edited)) = running.and_then(spec_of).zip(spec_of(&wanted.app)) else {
        return Ok(Vec::new());
    };
    match library.check_edit(&running, &edited) {
        Ok(notes) => Ok(notes.into_iter().take(MAX_NOTICES).map(Notice::StateChanged).collect()),
        Err(problems) => Err(refusal(&problems, &format!(" (annotation {RESET})"))),
    }
}
