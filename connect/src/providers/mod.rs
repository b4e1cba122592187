//! Config providers, which resolve `${provider:path:key}` references.
//!
//! * `reference`: finds references in a text; `resolve`: replaces and restores them.
//! * `env`, `files`: built-in providers.
//! * `hidden`: redacts resolved values in messages.
//!
//! Invariant: only plugins see resolved configurations. References are restored in the task configs
//! and messages that they return.

mod env;
mod files;
mod hidden;
mod reference;
mod resolve;
#[cfg(test)]
mod tests;

use std::sync::Arc;

pub(crate) use self::hidden::Hidden;
pub(crate) use self::reference::has_reference;
pub(crate) use self::resolve::{PROVIDERS, Providers, Resolved};
use crate::api::Plugin;

pub(crate) fn plugins() -> [Plugin; 3] {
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
