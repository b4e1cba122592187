//! Kafka's built-in config providers.

mod env;
mod files;

use std::sync::Arc;

use crate::api::Plugin;

pub(super) fn plugins() -> [Plugin; 3] {
    [
        Plugin::ConfigProvider(
            "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
            Arc::new(env::EnvPlugin),
        ),
        Plugin::ConfigProvider(
            "org.apache.kafka.common.config.provider.FileConfigProvider",
            Arc::new(files::Layout::Properties),
        ),
        Plugin::ConfigProvider(
            "org.apache.kafka.common.config.provider.DirectoryConfigProvider",
            Arc::new(files::Layout::Directory),
        ),
    ]
}
