//! The input for starting a worker.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;

use crate::api::config::Config;
use crate::plugins::Plugins;

/// Worker configuration. `Debug` shows property keys but not their values.
#[derive(Clone)]
pub struct WorkerConfig {
    /// Bootstrap servers: `host:port,host:port`.
    pub bootstrap: String,
    /// The REST listen address. Port 0 selects a free port.
    pub rest_listen: SocketAddr,
    /// The advertised REST URL, `http://host:port`. Defaults to the listen address, with the host
    /// name in place of `0.0.0.0`. `host:port` is the worker ID. With
    /// `rest.authentication=cluster`, the scheme becomes `https://`.
    pub advertised_url: Option<String>,
    /// The group of workers that share the topics below.
    pub group_id: String,
    pub config_topic: String,
    pub offset_topic: String,
    pub status_topic: String,
    /// Partition counts for creating the offset and status topics.
    pub offset_partitions: i32,
    pub status_partitions: i32,
    /// Replication factor for creating the internal topics. -1 uses the broker default.
    pub replication_factor: i16,
    /// Base directory for file connectors' relative paths. Connectors created over REST are
    /// confined to it unless `files.outside.allowed` is true. Those created with
    /// [`crate::Herder::put_config`] may use any file.
    pub files_dir: PathBuf,
    /// Kafka's worker configuration keys ([`crate::config::worker`]).
    pub properties: Config,
    /// The available plugins.
    pub plugins: Plugins,
}

impl fmt::Debug for WorkerConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WorkerConfig")
            .field("bootstrap", &self.bootstrap)
            .field("rest_listen", &self.rest_listen)
            .field("group_id", &self.group_id)
            .field("files_dir", &self.files_dir)
            .field("properties", &self.properties.keys())
            .finish_non_exhaustive()
    }
}

impl WorkerConfig {
    /// Configures a worker on a free local port, with Kafka's usual topic names.
    pub fn local(bootstrap: &str, files_dir: impl Into<PathBuf>) -> WorkerConfig {
        WorkerConfig {
            bootstrap: bootstrap.to_owned(),
            rest_listen: SocketAddr::from(([127, 0, 0, 1], 0)),
            advertised_url: None,
            group_id: "connect-cluster".to_owned(),
            config_topic: "connect-configs".to_owned(),
            offset_topic: "connect-offsets".to_owned(),
            status_topic: "connect-status".to_owned(),
            offset_partitions: 25,
            status_partitions: 5,
            replication_factor: -1,
            files_dir: files_dir.into(),
            properties: Config::new(),
            plugins: Plugins::builtin(),
        }
    }
}
