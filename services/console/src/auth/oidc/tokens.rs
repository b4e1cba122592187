//! The response of the token endpoint.

use std::time::{Duration, SystemTime};

use http_login::delegation::Claims;
use oauth2::basic::BasicTokenType;
use oauth2::{AccessToken, RefreshToken, Scope, TokenResponse as _};
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub(super) struct Tokens {
    pub(super) access: String,
    pub(super) refresh: Option<String>,
    pub(super) id: Option<String>,
    pub(super) lifetime: Option<Duration>,
}

/// The response's JSON. Unlike `oauth2`'s standard type, it tolerates any form of the optional
/// `expires_in` and `scope`.
#[derive(Debug, Deserialize, Serialize)]
pub(super) struct TokenResponse {
    access_token: AccessToken,
    #[serde(deserialize_with = "oauth2::helpers::deserialize_untagged_enum_case_insensitive")]
    token_type: BasicTokenType,
    refresh_token: Option<RefreshToken>,
    id_token: Option<String>,
    /// Seconds. Entra ID's v1 endpoint sends them as a string.
    #[serde(default)]
    expires_in: Value,
}

impl oauth2::TokenResponse for TokenResponse {
    type TokenType = BasicTokenType;

    fn access_token(&self) -> &AccessToken {
        &self.access_token
    }

    fn token_type(&self) -> &BasicTokenType {
        &self.token_type
    }

    fn expires_in(&self) -> Option<Duration> {
        let seconds = self.expires_in.as_f64().or_else(|| self.expires_in.as_str()?.parse().ok());
        Duration::try_from_secs_f64(seconds?).ok()
    }

    fn refresh_token(&self) -> Option<&RefreshToken> {
        self.refresh_token.as_ref()
    }

    fn scopes(&self) -> Option<&Vec<Scope>> {
        None
    }
}

impl From<TokenResponse> for Tokens {
    fn from(response: TokenResponse) -> Self {
        let claimed = || Claims::of(response.access_token.secret()).time_left(SystemTime::now());
        Self {
            lifetime: response.expires_in().or_else(claimed),
            access: response.access_token.into_secret(),
            refresh: response.refresh_token.map(RefreshToken::into_secret),
            id: response.id_token,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn reads_the_lifetime_from_a_number_or_a_string() {
        for (expires_in, seconds) in [
            (json!(3599), Some(3599)),
            (json!("3599"), Some(3599)),
            (json!(3599.0), Some(3599)),
            (json!("soon"), None),
            (json!(-1), None),
            (Value::Null, None),
        ] {
            let body =
                json!({ "access_token": "a", "token_type": "Bearer", "expires_in": expires_in });
            let response: TokenResponse = serde_json::from_value(body).unwrap();
            assert_eq!(Tokens::from(response).lifetime, seconds.map(Duration::from_secs));
        }
    }
}
