//! Checks the source's configuration against its database.

use connect_api::config::ConfigProblem;

use super::keys::{MODE, QUERY, WAIT, WHITELIST};
use super::origin::Origin;
use super::reader::open_work;
use super::selection::check_topics;
use super::settings::Settings;
use crate::dialect::Session;
use crate::keys::URL;

pub(super) fn check(settings: &Settings) -> Result<(), ConfigProblem> {
    let checked = settings.database.look(async |session| Ok(check_with(settings, session).await));
    checked.map_err(|failure| ConfigProblem::invalid(URL, failure))?
}

/// A missing table is allowed, since it can be created later.
async fn check_with(settings: &Settings, session: &mut dyn Session) -> Result<(), ConfigProblem> {
    let (key, tables) = match settings.query {
        Some(_) => (QUERY, Vec::new()),
        None => {
            let tables = settings.selection.list(settings.database.dialect, session).await;
            (MODE, tables.map_err(|failure| ConfigProblem::invalid(WHITELIST, failure))?)
        }
    };
    check_topics(&tables)?;
    for origin in Origin::all(settings, tables) {
        let plan =
            origin.plan(settings, session, None).await.map_err(|failure| settings.mask(failure));
        plan.map_err(|failure| {
            ConfigProblem::invalid(key, failure.during(format_args!("read {origin}")))
        })?;
    }
    if let Some(watch) = settings.watch {
        open_work(session, watch).await.map_err(|failure| ConfigProblem::invalid(WAIT, failure))?;
    }
    Ok(())
}
