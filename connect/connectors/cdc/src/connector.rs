//! The connector. A log has one reader, so there is one task.

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{
    ConnectError, Connector, ExactlyOnceSupport, OffsetMap, SourceConnector, SourceTask,
};

use crate::error::{CdcError, RESPONSE_TIMEOUT, with_timeout};
use crate::position::Position;
use crate::postgres::certificate;
use crate::settings::{Database, DatabaseKind, Settings, SnapshotMode, TABLE};
use crate::task::CdcTask;
use crate::{keys, mysql, postgres};

#[derive(Debug)]
pub(crate) struct CdcConnector(pub(crate) DatabaseKind);

impl Connector for CdcConnector {
    fn config_def(&self) -> ConfigDef {
        keys::def(self.0)
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(self.0, config))
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        ConfigProblem::list(Settings::new(self.0, config).and_then(|mut settings| {
            // Only a task knows the base directory of relative paths.
            if settings.server.files_mut().any(|file| file.is_relative()) {
                return Ok(());
            }
            let check = async || with_timeout(RESPONSE_TIMEOUT / 2, check_server(&settings)).await;
            let checked = connect_databases::block_on(check).map_err(CdcError::from);
            checked.flatten().map_err(|error| ConfigProblem::invalid(keys::HOST, error))
        }))
    }

    fn file_keys(&self) -> &'static [&'static str] {
        match self.0 {
            DatabaseKind::Postgres => &[keys::AUTHORITY, certificate::CHAIN, certificate::KEY],
            _ => &[keys::AUTHORITY],
        }
    }

    fn is_unbounded(&self, config: &Config) -> bool {
        let Some(name) = config.get(keys::SNAPSHOT_MODE) else { return true };
        // Validation reports an unknown mode.
        SnapshotMode::named(name.trim()).is_some_and(|mode| mode != SnapshotMode::InitialOnly)
    }

    fn task_configs(&self, config: &Config, _max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone()])
    }

    fn task_class(&self) -> &'static str {
        match self.0 {
            DatabaseKind::Postgres => "io.debezium.connector.postgresql.PostgresConnectorTask",
            DatabaseKind::MySql => "io.debezium.connector.mysql.MySqlConnectorTask",
            DatabaseKind::MariaDb => "io.debezium.connector.mariadb.MariaDbConnectorTask",
        }
    }
}

async fn check_server(settings: &Settings) -> Result<(), CdcError> {
    match &settings.database {
        Database::Postgres(options) => postgres::check(settings, options).await,
        Database::MySql(options) => mysql::check(settings, options).await,
    }
}

impl SourceConnector for CdcConnector {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(CdcTask::new(self.0))
    }

    fn exactly_once_support(&self, _config: &Config) -> ExactlyOnceSupport {
        ExactlyOnceSupport::Supported
    }

    fn alter_offsets(
        &self,
        config: &Config,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<(), ConnectError> {
        for (partition, offset) in offsets {
            let Some(offset) = offset else { continue };
            let expected = Settings::new(self.0, config)?.partition();
            let mut partition = partition.clone();
            let table = partition.remove(TABLE);
            if partition != *expected {
                return Err(ConnectError::fatal(format!(
                    "the partition of this connector is {}",
                    connect_api::canonical(&expected)
                )));
            }
            if table.is_none() {
                Position::read(self.0, offset)?;
            } else if postgres::key::read(offset).is_none() {
                return Err(ConnectError::fatal(format!(
                    "the partition of a table has only its key; the log position is in the partition {}",
                    connect_api::canonical(&expected)
                )));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn rejects_log_position_in_table_partition() {
        let config = crate::tests::config(
            "topic.prefix=p;database.hostname=db;database.user=u;database.dbname=shop",
        );
        let own = json!({"server": "p"});
        let table = json!({"server": "p", "table": "public.t"});
        let log_position = json!({"lsn_commit": 7});
        let key = json!({"key": r#"[["id",""]]"#});
        for (partition, offset, is_ok) in [
            (&own, &log_position, true),
            (&table, &key, true),
            (&table, &json!(null), true),
            (&table, &log_position, false),
            (&own, &key, false),
        ] {
            let change = (partition.as_object().unwrap().clone(), offset.as_object().cloned());
            let altered = CdcConnector(DatabaseKind::Postgres).alter_offsets(&config, &[change]);
            assert_eq!(altered.is_ok(), is_ok, "{partition} {offset}");
        }
    }
}
