//! Server settings that omit changes from the binlog. They change only on restart, so they are
//! checked per connection.

use super::session::Session;
use super::{catalog, start};
use crate::error::CdcError;
use crate::settings::Settings;

pub(super) async fn check(settings: &Settings, session: &mut Session) -> Result<(), CdcError> {
    if !session.logs_replicated_changes() && is_replica(session).await? {
        return Err(CdcError::Fatal(
            "the server is a replica that does not log the changes of its source; start it with log_slave_updates=ON, or connect to the source".to_owned(),
        ));
    }
    let [_, _, included, ignored] = start::log_status(session).await?.unwrap_or_default();
    if included.is_empty() && ignored.is_empty() {
        return Ok(());
    }
    let [included, ignored] = [included, ignored]
        .map(|list| if session.has_lower_case_names() { list.to_lowercase() } else { list });
    for table in catalog::tables(session, "BASE TABLE").await? {
        if !is_logged(&table.namespace, &included, &ignored)
            && settings.selection.reads_table(&table)?
        {
            return Err(CdcError::Fatal(format!(
                "the server does not log the changes of {table}; change its binlog_do_db or binlog_ignore_db, or leave the database out with database.include.list"
            )));
        }
    }
    Ok(())
}

async fn is_replica(session: &mut Session) -> Result<bool, CdcError> {
    if session.is_mariadb() {
        let running = session.rows("SHOW GLOBAL STATUS LIKE 'Slaves_running'").await?;
        return Ok(running.iter().any(|[_, count]| count != "0"));
    }
    let has_new_syntax = session.connection.conn()?.server_version() >= (8, 0, 22);
    let sql = if has_new_syntax { "SHOW REPLICA STATUS" } else { "SHOW SLAVE STATUS" };
    Ok(!session.rows::<0>(sql).await?.is_empty())
}

/// Applies the comma-separated filters. `ignored` applies only if `included` is empty.
fn is_logged(database: &str, included: &str, ignored: &str) -> bool {
    let is_in = |list: &str| format!(",{list},").contains(&format!(",{database},"));
    if included.is_empty() { !is_in(ignored) } else { is_in(included) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn applies_binlog_database_filters() {
        assert!(is_logged("shop", "a,shop", "shop"));
        assert!(is_logged("shop", "", "shops"));
        assert!(!is_logged("shop", "shops", ""));
        assert!(!is_logged("shop", "", "shop,a"));
    }
}
