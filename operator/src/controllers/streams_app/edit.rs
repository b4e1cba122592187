//! Validates an edit against the running version before stopping any worker.

use crds::streams_app::resource::RESET;
use serde_json::Value;

use super::dereference::Live;
use super::events::AppEvent;
use super::validate::{Desired, rejection};
use crate::config::app_library::AppLibrary;
use crate::kubernetes::Health;
use crate::names::streams_app::APP_FILE;

/// Maximum number of Events per edit.
const MAX_EVENTS: usize = 32;

/// Returns the last applied version of the application.
pub(super) fn running(live: &Live) -> Option<&str> {
    Some(live.config.as_ref()?.data.as_ref()?.get(APP_FILE)?)
}

/// The spec in the file that workers read.
pub(super) fn spec_of(app: &str) -> Option<Value> {
    Some(serde_json::from_str::<Value>(app).ok()?.get_mut("spec")?.take())
}

/// Returns the edit's state change notices, or the health status that rejects it.
pub(super) fn check(
    library: &dyn AppLibrary,
    desired: &Desired,
    live: &Live,
) -> Result<Vec<AppEvent>, Health> {
    let running = running(live).filter(|running| *running != desired.app);
    let Some((running, edited)) = running.and_then(spec_of).zip(spec_of(&desired.app)) else {
        return Ok(Vec::new());
    };
    match library.check_edit(&running, &edited) {
        Ok(notes) => Ok(notes.into_iter().take(MAX_EVENTS).map(AppEvent::StateChanged).collect()),
        Err(problems) => Err(rejection(&problems, &format!(" (annotation {RESET})"))),
    }
}
