//! [`HdfsSinkConnector`], and its check against the servers.

use std::path::PathBuf;
use std::time::Duration;

use connect_api::config::{Config, ConfigDef, ConfigProblem};
use connect_api::{ConnectError, Connector, SinkConnector, SinkTask};

use crate::hadoop::Hdfs;
use crate::keys;
use crate::settings::Settings;
use crate::sink::HdfsSinkTask;

/// Validation timeout per server.
const CHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// Writes records to files in HDFS, using the maximum number of tasks.
#[derive(Clone, Copy, Debug)]
pub struct HdfsSinkConnector;

impl Connector for HdfsSinkConnector {
    fn config_def(&self) -> ConfigDef {
        keys::def()
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        to_key_messages(settings(config).err().unwrap_or_default())
    }

    fn validate_live(&self, config: &Config) -> Vec<(String, String)> {
        to_key_messages(
            settings(config).map_or_else(|problems| problems, |settings| check_blocking(&settings)),
        )
    }

    fn file_keys(&self) -> &'static [&'static str] {
        &[keys::CONF_DIR, keys::KEYTAB]
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone(); max_tasks as usize])
    }

    fn task_class(&self) -> &'static str {
        "io.confluent.connect.hdfs.HdfsSinkTask"
    }
}

impl SinkConnector for HdfsSinkConnector {
    fn task(&self) -> Box<dyn SinkTask> {
        Box::new(HdfsSinkTask::default())
    }
}

fn settings(config: &Config) -> Result<Settings, Vec<ConfigProblem>> {
    Settings::new(config, |path| PathBuf::from(path))
}

pub(crate) fn to_key_messages(problems: Vec<ConfigProblem>) -> Vec<(String, String)> {
    problems.into_iter().map(|problem| (problem.key, problem.message)).collect()
}

/// Uses a dedicated thread, since the caller's may belong to a runtime.
pub(crate) fn check_blocking(settings: &Settings) -> Vec<ConfigProblem> {
    let run = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
        Some(runtime.block_on(check(settings)))
    };
    let problems = std::thread::scope(|scope| {
        std::thread::Builder::new().spawn_scoped(scope, run).ok()?.join().ok()?
    });
    problems.unwrap_or_else(|| {
        vec![ConfigProblem::invalid(
            settings.url_key,
            "the worker cannot start a thread to check it",
        )]
    })
}

/// Checks access to HDFS, and that the metastore has the database.
async fn check(settings: &Settings) -> Vec<ConfigProblem> {
    let cluster = &settings.cluster;
    let mut files =
        cluster.conf_dir.iter().chain(cluster.kerberos.as_ref().map(|login| &login.keytab));
    let mut problems = Vec::new();
    // Only a task knows the worker's file directory.
    if files.all(|path| path.is_absolute()) {
        let hdfs = Hdfs::new(cluster.clone());
        let probe = async {
            let length = hdfs.length(&format!("{}/", cluster.address.path)).await;
            length.map(drop).map_err(|error| ConfigProblem::invalid(settings.url_key, error))
        };
        problems.extend(with_timeout(settings.url_key, probe).await);
    }
    if let Some(hive) = &settings.hive {
        problems.extend(with_timeout(keys::METASTORE, hive.check()).await);
    }
    problems
}

async fn with_timeout(
    key: &str,
    check: impl Future<Output = Result<(), ConfigProblem>>,
) -> Option<ConfigProblem> {
    let timed_out = |_| {
        Err(ConfigProblem::invalid(key, format!("no answer within {} s", CHECK_TIMEOUT.as_secs())))
    };
    tokio::time::timeout(CHECK_TIMEOUT, check).await.unwrap_or_else(timed_out).err()
}
