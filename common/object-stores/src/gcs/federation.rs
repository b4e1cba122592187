//! Workload identity federation (AIP-4117): exchanges an OIDC or SAML token for a Google token.
//!
//! The configuration names a file to read and a URL to send it to. It is therefore accepted only
//! from the worker's environment, never from a connector.

use std::collections::BTreeMap;
use std::time::Duration;

use object_store::gcp::GcpCredential;
use reqwest::RequestBuilder;
use reqwest::header::CONTENT_TYPE;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use url::form_urlencoded::Serializer;

use crate::error::BoxError;
use crate::http::Connections;
use crate::temporary::Issuer;

const SCOPE: &str = "https://www.googleapis.com/auth/cloud-platform";
const DEFAULT_LIFETIME_S: u64 = 3600;

#[derive(Debug, Deserialize)]
struct Account {
    audience: String,
    subject_token_type: String,
    token_url: String,
    credential_source: Source,
    service_account_impersonation_url: Option<String>,
    #[serde(default)]
    service_account_impersonation: Impersonation,
}

#[derive(Debug, Default, Deserialize)]
struct Impersonation {
    token_lifetime_seconds: Option<u64>,
}

#[derive(Debug, Deserialize)]
struct Source {
    #[serde(flatten)]
    location: Location,
    #[serde(default)]
    headers: BTreeMap<String, String>,
    #[serde(default)]
    format: Format,
    /// Set for AWS, whose `url` does not return a token.
    environment_id: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Location {
    File(String),
    Url(String),
}

#[derive(Debug, Default, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
enum Format {
    #[default]
    Text,
    Json {
        subject_token_field_name: String,
    },
}

#[derive(Debug)]
pub(crate) struct Federation {
    account: Account,
    http: reqwest::Client,
}

/// An invalid credentials file. No message quotes it.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CredentialsError {
    #[error("the file is not JSON")]
    NotJson,
    #[error(
        "an external_account needs audience, subject_token_type, token_url, and a \
         credential_source with the file or url of an OIDC or SAML token"
    )]
    Incomplete,
}

impl Federation {
    /// Parses a credentials file. Returns `None` unless it describes an external account.
    pub(crate) fn parse(
        file: &str,
        connections: &Connections,
    ) -> Result<Option<Federation>, CredentialsError> {
        let file: Json = serde_json::from_str(file).map_err(|_| CredentialsError::NotJson)?;
        if file["type"] != "external_account" {
            return Ok(None);
        }
        match Account::deserialize(file) {
            Ok(account) if account.credential_source.environment_id.is_none() => {
                Ok(Some(Federation { account, http: connections.0.clone() }))
            }
            _ => Err(CredentialsError::Incomplete),
        }
    }

    /// Reads the token for every exchange, because Kubernetes rotates it.
    async fn subject_token(&self) -> Result<String, BoxError> {
        let Source { location, headers, format, .. } = &self.account.credential_source;
        let text = match location {
            Location::File(path) => tokio::fs::read_to_string(path)
                .await
                .map_err(|error| format!("cannot read the token in {path}: {error}"))?,
            Location::Url(url) => {
                let request = headers.iter().fold(self.http.get(url), |request, (name, value)| {
                    request.header(name, value.as_bytes())
                });
                request.send().await?.error_for_status()?.text().await?
            }
        };
        match format {
            Format::Text => Ok(text.trim().to_owned()),
            Format::Json { subject_token_field_name: name } => {
                token(&serde_json::from_str(&text)?, name)
            }
        }
    }
}

impl Issuer for Federation {
    const NAME: &'static str = "workload identity federation";
    type Credential = GcpCredential;

    async fn issue(&self) -> Result<(GcpCredential, Duration), BoxError> {
        let account = &self.account;
        let subject_token = self.subject_token().await?;
        let form = Serializer::new(String::new())
            .append_pair("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange")
            .append_pair("requested_token_type", "urn:ietf:params:oauth:token-type:access_token")
            .append_pair("audience", &account.audience)
            .append_pair("scope", SCOPE)
            .append_pair("subject_token_type", &account.subject_token_type)
            .append_pair("subject_token", &subject_token)
            .finish();
        let request = self.http.post(&account.token_url).body(form);
        let response =
            send(request.header(CONTENT_TYPE, "application/x-www-form-urlencoded")).await?;
        let mut bearer = token(&response, "access_token")?;
        let mut lifetime_s = response["expires_in"].as_u64().unwrap_or(DEFAULT_LIFETIME_S);
        if let Some(url) = &account.service_account_impersonation_url {
            let requested_s = account.service_account_impersonation.token_lifetime_seconds;
            lifetime_s = requested_s.unwrap_or(DEFAULT_LIFETIME_S);
            let body = json!({ "scope": [SCOPE], "lifetime": format!("{lifetime_s}s") });
            let response = send(self.http.post(url).bearer_auth(bearer).json(&body)).await?;
            bearer = token(&response, "accessToken")?;
        }
        Ok((GcpCredential { bearer }, Duration::from_secs(lifetime_s)))
    }
}

async fn send(request: RequestBuilder) -> Result<Json, BoxError> {
    let response = request.send().await?;
    let Err(error) = response.error_for_status_ref() else { return Ok(response.json().await?) };
    // Report only the code, since the description may quote the token.
    let body: Json = response.json().await.unwrap_or_default();
    let code = body["error"].as_str().or(body["error"]["status"].as_str());
    Err(format!("{error}: {}", code.unwrap_or("no error code")).into())
}

fn token(object: &Json, field: &str) -> Result<String, BoxError> {
    Ok(object[field].as_str().ok_or_else(|| format!("the token field {field} is missing"))?.into())
}
