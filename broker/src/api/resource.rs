//! Resource types of the config APIs.

use protocol::Str;
use quorum::record::ConfigResource;

/// `ConfigResource.Type.TOPIC`.
pub(crate) const TOPIC: i8 = 2;
/// `ConfigResource.Type.BROKER`.
pub(super) const BROKER: i8 = 4;
/// `ConfigResource.Type.GROUP`.
pub(crate) const GROUP: i8 = 32;

#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub(super) enum ResourceError {
    /// Loggers, client metrics and unknown types.
    #[error("config resources of type {0} are not served")]
    Type(i8),
    /// A broker is named by its id, all brokers by an empty name.
    #[error("invalid broker resource name '{0}'; expected a node id")]
    BrokerName(String),
}

pub(super) fn parse(resource_type: i8, name: &Str) -> Result<ConfigResource, ResourceError> {
    match resource_type {
        TOPIC => Ok(ConfigResource::Topic(name.to_string())),
        GROUP => Ok(ConfigResource::Group(name.to_string())),
        BROKER if name.is_empty() => Ok(ConfigResource::Broker(None)),
        BROKER => match name.parse() {
            Ok(id @ 0..) => Ok(ConfigResource::Broker(Some(id))),
            _ => Err(ResourceError::BrokerName(name.to_string())),
        },
        other => Err(ResourceError::Type(other)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_resources_by_type_and_name() {
        let parse = |kind, name: &'static str| parse(kind, &Str::from(name));
        assert_eq!(parse(TOPIC, "t"), Ok(ConfigResource::Topic("t".into())));
        assert_eq!(parse(BROKER, ""), Ok(ConfigResource::Broker(None)));
        assert_eq!(parse(BROKER, "3"), Ok(ConfigResource::Broker(Some(3))));
        assert_eq!(parse(BROKER, "x"), Err(ResourceError::BrokerName("x".into())));
        assert_eq!(parse(8, "kafka.server"), Err(ResourceError::Type(8)));
    }
}
