//! Checks the source's configuration against its database.

use super::keys::{MODE, QUERY, WAIT, WHITELIST};
use super::origin::Origin;
use super::reader::open_work;
use super::selection::check_topics;
use super::settings::Settings;
use crate::dialect::Session;
use crate::error::Problem;
use crate::keys::URL;

pub(super) fn check(settings: &Settings) -> Result<(), Problem> {
    let checked = settings.database.look(async |session| Ok(check_with(settings, session).await));
    checked.map_err(|failure| Problem::new(URL, failure))?
}

/// A table that is named and not there is no problem: it may come later.
async fn check_with(settings: &Settings, session: &mut dyn Session) -> Result<(), Problem> {
    let (key, tables) = match settings.query {
        Some(_) => (QUERY, Vec::new()),
        None => {
            let tables = settings.selection.list(settings.database.dialect, session).await;
            (MODE, tables.map_err(|failure| Problem::new(WHITELIST, failure))?)
        }
    };
    check_topics(&tables)?;
    for origin in Origin::all(settings, tables) {
        let plan =
            origin.plan(settings, session, None).await.map_err(|failure| settings.mask(failure));
        plan.map_err(|failure| Problem::new(key, failure.during(format_args!("read {origin}"))))?;
    }
    if let Some(watch) = settings.watch {
        open_work(session, watch).await.map_err(|failure| Problem::new(WAIT, failure))?;
    }
    Ok(())
}
