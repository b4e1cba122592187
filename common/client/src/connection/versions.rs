//! API version negotiation (KIP-35 and KIP-511).

use std::collections::HashMap;

use protocol::messages::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::{ApiKey, Decoder, ErrorCode, Message, Str, frame};

use super::{CallError, Connection};

/// API versions and features reported by a broker.
#[derive(Debug, Default)]
pub(crate) struct Versions {
    /// Supported version range by API key.
    apis: HashMap<i16, (i16, i16)>,
    /// Levels of the features that the cluster has finalized, by name.
    features: HashMap<Str, i16>,
}

impl Versions {
    /// Returns the initial state, which allows only ApiVersions.
    pub(super) fn initial() -> Self {
        Self::default()
    }

    /// Returns the finalized level of a feature, or 0 if absent.
    pub(super) fn feature_level(&self, name: &str) -> i16 {
        self.features.get(name).copied().unwrap_or(0)
    }

    /// Returns the highest stable common version up to `max`.
    pub(crate) fn highest(&self, api: ApiKey, max: i16) -> Option<i16> {
        let (first, last) = *self.apis.get(&i16::from(api))?;
        let local = api.versions();
        let stable = local.end() - i16::from(api.latest_unstable());
        let highest = last.min(stable).min(max);
        (highest >= first && highest >= *local.start()).then_some(highest)
    }
}

impl From<&ApiVersionsResponse> for Versions {
    fn from(response: &ApiVersionsResponse) -> Self {
        let apis = response.api_keys.iter();
        let features = response.finalized_features.iter();
        Self {
            apis: apis.map(|a| (a.api_key, (a.min_version, a.max_version))).collect(),
            features: features.map(|f| (Str::copy(&f.name), f.max_version_level)).collect(),
        }
    }
}

/// Sends ApiVersions in the latest version. An older broker responds in version 0 with its
/// supported range (KIP-511).
pub(super) async fn negotiate(connection: &Connection) -> Result<Versions, CallError> {
    let newest = *ApiVersionsRequest::VERSIONS.end();
    let request = ApiVersionsRequest {
        client_software_name: Str::from_static("vltava"),
        client_software_version: Str::from_static(env!("CARGO_PKG_VERSION")),
    };
    let timeout = connection.shared.config.request_timeout;
    let malformed = |error| CallError::Decode {
        address: connection.shared.address.clone(),
        api: ApiKey::ApiVersions,
        error,
    };
    let frame = connection.exchange(&request, newest, timeout).await?;
    let mut peek = Decoder::new(frame.clone());
    let code = peek.i32().and_then(|_| peek.i16()).map_err(malformed)?;
    let is_unsupported = ErrorCode(code) == ErrorCode::UNSUPPORTED_VERSION;
    let version = if is_unsupported { 0 } else { newest };
    let (_, mut response) =
        frame::decode_response::<ApiVersionsRequest>(frame, version).map_err(malformed)?;
    if is_unsupported {
        let range = response.api_keys.iter().find(|a| a.api_key == i16::from(ApiKey::ApiVersions));
        let remote = range.map_or(0, |a| a.max_version).clamp(0, newest);
        response = connection.call_version(&request, remote, timeout).await?;
    }
    if response.error_code != 0 {
        return Err(CallError::Connect {
            address: connection.shared.address.clone(),
            reason: ErrorCode(response.error_code).to_string(),
        });
    }
    Ok(Versions::from(&response))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn broker(first: i16, last: i16) -> Versions {
        let apis = HashMap::from([(i16::from(ApiKey::Fetch), (first, last))]);
        Versions { apis, ..Versions::default() }
    }

    #[test]
    fn negotiates_highest_common_version() {
        assert_eq!(broker(0, 11).highest(ApiKey::Fetch, i16::MAX), Some(11));
        assert_eq!(broker(0, 99).highest(ApiKey::Fetch, i16::MAX), Some(18));
        assert_eq!(broker(0, 99).highest(ApiKey::Fetch, 12), Some(12));
        assert_eq!(broker(0, 3).highest(ApiKey::Fetch, i16::MAX), None);
        assert_eq!(broker(19, 20).highest(ApiKey::Fetch, i16::MAX), None);
        assert_eq!(broker(0, 3).highest(ApiKey::Produce, i16::MAX), None);
    }
}
