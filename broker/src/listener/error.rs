//! Errors in listener configs.

/// A malformed or inconsistent listener config.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(super) enum LayoutError {
    #[error("{key}: `{item}` is not of the form NAME://host:port")]
    MalformedEntry { key: &'static str, item: String },
    #[error("{key}: two listeners have the name {name}")]
    DuplicateName { key: &'static str, name: String },
    #[error(
        "listener.security.protocol.map: `{0}` is not a name, a colon, and PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"
    )]
    MalformedProtocol(String),
    #[error("listener.security.protocol.map names {0} twice")]
    DuplicateProtocol(String),
    #[error("listener.security.protocol.map has no security protocol for the listener {0}")]
    MissingProtocol(String),
    #[error("set only one of inter.broker.listener.name and security.inter.broker.protocol")]
    AmbiguousInterBroker,
    #[error("advertised.listeners has {0}, which is not in listeners")]
    UnknownAdvertised(String),
    #[error(
        "advertised.listeners: no client can connect to {host}; give {name} a name or an address of this machine"
    )]
    UnspecifiedHost { name: String, host: String },
    #[error("listeners: {second} and {first} have the same port, {port}")]
    DuplicatePort { port: u16, first: String, second: String },
    #[error("{0} is the inter-broker listener, so controller.listener.names must not have it")]
    InterBrokerIsController(String),
    #[error(
        "listeners does not have the inter-broker listener, {0}: add it, or name another one in inter.broker.listener.name"
    )]
    MissingInterBroker(String),
    #[error(
        "listeners has the controller listener {0}, but process.roles does not have controller"
    )]
    RequiresControllerRole(String),
    #[error(
        "listeners has {0}, but a controller-only node may have only the listeners in \
         controller.listener.names"
    )]
    RequiresBrokerRole(String),
    #[error("listeners does not have the controller listener, {0}")]
    MissingController(String),
}
