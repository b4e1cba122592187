//! ApiVersions, versions 0 to 5: supported APIs (KIP-35), the fallback for newer clients
//! (KIP-511), and the detection of misrouted connections (KIP-1242).

use protocol::latest::ApiKey;
use protocol::latest::messages::api_versions_response::{
    ApiVersion, FinalizedFeatureKey, SupportedFeatureKey,
};
use protocol::latest::messages::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::{ErrorCode, Str};
use quorum::MetadataImage;

use crate::cluster::Cluster;
use crate::session::{ClientSoftware, RequestContext};

/// First version in which clients give their software's name and version.
const SOFTWARE_VERSION: i16 = 3;
/// Length to which a connection truncates the name and version that it keeps.
const MAX_SOFTWARE_CHARS: usize = 128;

/// First version that accepts features with minimum level 0. Older clients get only their finalized
/// levels.
const WITH_LEVEL_0: i16 = 4;

/// Returns the response and its version.
///
/// `request` is `None` when its version is unknown. `cluster` is `None` on a controller listener,
/// where Kafka does not check which node the client expects.
pub(crate) fn handle(
    image: &MetadataImage,
    cluster: Option<&Cluster>,
    offered: impl Iterator<Item = ApiKey>,
    ctx: &RequestContext,
    request: Option<ApiVersionsRequest>,
) -> (i16, ApiVersionsResponse) {
    let Some(request) = request else {
        let api_keys = vec![range(ApiKey::ApiVersions)];
        let error_code = ErrorCode::UNSUPPORTED_VERSION.0;
        return (0, ApiVersionsResponse { error_code, api_keys, ..Default::default() });
    };
    let version = ctx.api_version;
    let has_valid_software = is_software_name(&request.client_software_name)
        && is_software_name(&request.client_software_version);
    let has_only_one_id = request.cluster_id.is_none() != (request.node_id == -1);
    if (version >= SOFTWARE_VERSION && !has_valid_software) || has_only_one_id {
        let error_code = ErrorCode::INVALID_REQUEST.0;
        return (version, ApiVersionsResponse { error_code, ..Default::default() });
    }
    if let (Some(cluster), Some(cluster_id)) = (cluster, &request.cluster_id)
        && (*cluster_id != cluster.id || request.node_id != cluster.node_id)
    {
        tracing::debug!(
            peer = %ctx.identity.peer, ?cluster_id, node_id = request.node_id,
            "the client expects another broker; if this persists, check advertised.listeners"
        );
        let error_code = ErrorCode::REBOOTSTRAP_REQUIRED.0;
        return (version, ApiVersionsResponse { error_code, ..Default::default() });
    }
    if has_valid_software {
        ctx.identity.software.get_or_init(|| ClientSoftware {
            name: request.client_software_name.chars().take(MAX_SOFTWARE_CHARS).collect(),
            version: request.client_software_version.chars().take(MAX_SOFTWARE_CHARS).collect(),
        });
    }
    tracing::debug!(
        peer = %ctx.identity.peer, client_id = ctx.client_id.as_deref().unwrap_or_default(),
        software = %request.client_software_name, version = %request.client_software_version,
        "received an ApiVersions request"
    );
    let features = image.features().iter().map(|(name, level)| FinalizedFeatureKey {
        name: Str::copy(name),
        max_version_level: *level,
        min_version_level: *level,
    });
    let listed = quorum::features::SUPPORTED
        .iter()
        .filter(|feature| version >= WITH_LEVEL_0 || !feature.may_be_off);
    let supported = listed.map(|feature| SupportedFeatureKey {
        name: Str::from(feature.name),
        min_version: if feature.may_be_off { 0 } else { feature.min },
        max_version: feature.max,
    });
    // Like Kafka without a plugin, keep the clients' telemetry code inactive until it is needed.
    let offered = offered.filter(|key| {
        !matches!(key, ApiKey::GetTelemetrySubscriptions | ApiKey::PushTelemetry)
            || !image.client_metrics().is_empty()
    });
    let response = ApiVersionsResponse {
        supported_features: supported.collect(),
        api_keys: offered.map(range).collect(),
        finalized_features: features.collect(),
        finalized_features_epoch: i64::try_from(image.offset()).unwrap_or(i64::MAX),
        ..Default::default()
    };
    (version, response)
}

fn range(key: ApiKey) -> ApiVersion {
    let versions = key.versions();
    let max_version = *versions.end() - i16::from(key.latest_unstable());
    // librdkafka before 2.6 compresses only if Produce v0 is listed (KAFKA-18659). As in Kafka, it
    // is still rejected.
    let min_version = if key == ApiKey::Produce { 0 } else { *versions.start() };
    ApiVersion { api_key: key.into(), min_version, max_version }
}

/// `[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?`, Kafka's rule.
fn is_software_name(name: &str) -> bool {
    let bytes = name.as_bytes();
    let is_alphanumeric = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    is_alphanumeric(bytes.first())
        && is_alphanumeric(bytes.last())
        && bytes.iter().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn software_names_follow_kafkas_rule() {
        for good in ["a", "apache-kafka-java", "4.3.1", "librdkafka"] {
            assert!(is_software_name(good), "{good}");
        }
        for bad in ["", "-a", "a-", "a b", "ž", "."] {
            assert!(!is_software_name(bad), "{bad}");
        }
    }

    #[test]
    fn produce_is_advertised_from_version_0() {
        let produce = range(ApiKey::Produce);
        assert_eq!((produce.min_version, produce.max_version), (0, 13));
        assert_eq!(range(ApiKey::Fetch).min_version, 4);
    }
}
