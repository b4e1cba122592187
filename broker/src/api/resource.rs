//! Resource types of the config APIs.

use quorum::controller::ConfigError;
use quorum::record::ConfigResource;

/// `ConfigResource.Type.TOPIC`.
pub(crate) const TOPIC: i8 = 2;
/// `ConfigResource.Type.BROKER`.
pub(super) const BROKER: i8 = 4;
/// `ConfigResource.Type.BROKER_LOGGER`.
pub(super) const LOGGERS: i8 = 8;
/// `ConfigResource.Type.CLIENT_METRICS`.
pub(super) const CLIENT_METRICS: i8 = 16;
/// `ConfigResource.Type.GROUP`.
pub(crate) const GROUP: i8 = 32;
pub(super) const ARCHIVE: i8 = archive_api::admin::RESOURCE_TYPE;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Resource {
    Configs(ConfigResource),
    /// The log levels of this node.
    Loggers,
    ClientMetrics(String),
    /// The backups and restores. See [`archive_api::admin`].
    Archive,
}

/// Parses a resource that the node `node_id` was asked about.
pub(super) fn parse(resource_type: i8, name: &str, node_id: i32) -> Result<Resource, ConfigError> {
    let stored = |resource| Ok(Resource::Configs(resource));
    let parsed = match (resource_type, name.parse()) {
        (TOPIC, _) => stored(ConfigResource::Topic(name.to_owned())),
        (GROUP, _) => stored(ConfigResource::Group(name.to_owned())),
        (BROKER, _) if name.is_empty() => stored(ConfigResource::Broker(None)),
        (BROKER, Ok(id @ 0..)) => stored(ConfigResource::Broker(Some(id))),
        (LOGGERS, Ok(id)) if id == node_id => Ok(Resource::Loggers),
        (LOGGERS, Ok(id)) => Err(format!("send the request to node {id}: this is node {node_id}")),
        (BROKER | LOGGERS, _) => {
            Err(format!("invalid broker resource name '{name}'; expected a node id"))
        }
        (CLIENT_METRICS, _) if name.is_empty() => Err("a subscription needs a name".to_owned()),
        (CLIENT_METRICS, _) => Ok(Resource::ClientMetrics(name.to_owned())),
        (ARCHIVE, _) => Ok(Resource::Archive),
        (other, _) => Err(format!("unknown config resource type {other}")),
    };
    parsed.map_err(ConfigError::Request)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_resources_by_type_and_name() {
        let broker = |id| Ok(Resource::Configs(ConfigResource::Broker(id)));
        assert_eq!(parse(BROKER, "", 1), broker(None));
        assert_eq!(parse(BROKER, "3", 1), broker(Some(3)));
        assert_eq!(parse(LOGGERS, "1", 1), Ok(Resource::Loggers));
        for (kind, name) in [(BROKER, "x"), (BROKER, "-1"), (LOGGERS, "3"), (CLIENT_METRICS, "")] {
            assert!(parse(kind, name, 1).is_err(), "{kind} {name}");
        }
    }
}
