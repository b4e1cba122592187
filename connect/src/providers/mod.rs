//! Config providers: a configuration names a value as `${provider:path:key}` and does not hold it.
//!
//! * `reference`: finds references in a text; `resolve`: replaces them; `unresolve`: puts them back.
//! * `env`, `files`: the providers that come with the worker.
//! * `hidden`: keeps what they gave out of messages.
//!
//! Invariant: a resolved configuration is given to a plugin and to nobody else. What comes back from it, task configurations and
//! messages, has the references in the place of the values again.

mod env;
mod files;
mod hidden;
mod reference;
mod resolve;
#[cfg(test)]
mod tests;
mod unresolve;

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
