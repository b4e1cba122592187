//! [`Catalog`]: the configs and classes that Vltava supports.

use std::collections::BTreeMap;

/// The component that a config belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Scope {
    /// A broker.
    Broker,
    /// A topic.
    Topic,
    /// A Connect worker.
    Worker,
}

/// The configs and classes that Vltava's broker and Connect worker support.
pub trait Catalog {
    /// Returns the reason why a config is rejected or has no effect. The reason must not contain a
    /// secret.
    fn why_unsupported(&self, scope: Scope, key: &str, value: &str) -> Option<String>;

    /// Returns whether a current Kafka broker reads this key.
    fn is_broker_config(&self, _key: &str) -> bool {
        true
    }

    /// Returns the keys that a connector rejects or ignores, each with a reason that contains no
    /// secret. `config` includes `connector.class`.
    fn unsupported_options(&self, config: &BTreeMap<String, String>) -> Vec<(String, String)>;

    /// Returns whether workers have this connector, converter, transformation, predicate or config
    /// provider.
    fn has_class(&self, class: &str) -> bool;

    /// Returns whether workers run the original Java connectors instead of built-in ones.
    fn runs_java(&self) -> bool {
        false
    }
}
