//! Azure Blob Storage configuration.

use std::sync::Arc;

use connect_api::ConnectError;
use connect_api::config::ConfigType::{Password, String as Text};
use connect_api::config::Importance::High;
use connect_api::config::{ConfigKey, Parsed, Validator};
use object_store::StaticCredentialProvider;
use object_store::azure::{
    AzureAccessKey, AzureConfigKey, AzureCredential, AzureCredentialProvider, MicrosoftAzure,
    MicrosoftAzureBuilder,
};
use url::Url;

use super::adapter::{Adapter, Api};
use super::error::describe;
use super::http::{self, Connections};
use super::{Environment, check_name};

pub(crate) const CONTAINER: &str = "azblob.container.name";
const ACCOUNT: &str = "azblob.account.name";
const KEY: &str = "azblob.account.key";

const IDENTITY_VARIABLES: [(&str, AzureConfigKey); 5] = [
    ("AZURE_CLIENT_ID", AzureConfigKey::ClientId),
    ("AZURE_TENANT_ID", AzureConfigKey::AuthorityId),
    ("AZURE_FEDERATED_TOKEN_FILE", AzureConfigKey::FederatedTokenFile),
    ("AZURE_CLIENT_SECRET", AzureConfigKey::ClientSecret),
    ("IDENTITY_ENDPOINT", AzureConfigKey::MsiEndpoint),
];

pub(crate) fn keys() -> Vec<ConfigKey> {
    let name = Validator::Custom(check_name);
    vec![
        ConfigKey::required(ACCOUNT, Text).check(name.clone()).doc(High, "The storage account."),
        ConfigKey::required(KEY, Password)
            .check(Validator::NonEmpty)
            .doc(High, "The account's key."),
        ConfigKey::with_default(CONTAINER, Text, "default").check(name).doc(High, "The container."),
    ]
}

pub(crate) fn open(
    parsed: &Parsed,
    connections: Connections,
) -> Result<MicrosoftAzure, ConnectError> {
    let text = |key| parsed.text(key).unwrap_or_default();
    // The client's error may quote the key.
    let invalid = || ConnectError::fatal(format!("{KEY} must be a key in Base64"));
    let credentials = key_credentials(text(KEY)).ok_or_else(invalid)?;
    client(text(ACCOUNT), text(CONTAINER), http::endpoint(parsed), credentials, connections)
        .map_err(|_| invalid())
}

pub(crate) fn client(
    account: &str,
    container: &str,
    endpoint: Option<Url>,
    credentials: AzureCredentialProvider,
    connections: Connections,
) -> object_store::Result<MicrosoftAzure> {
    let api = Api::Azure { credentials: Arc::clone(&credentials), account: account.to_owned() };
    let mut builder = MicrosoftAzureBuilder::new()
        .with_account(account)
        .with_credentials(credentials)
        .with_container_name(container)
        .with_http_connector(Adapter::new(connections, api))
        .with_retry(http::retries());
    if let Some(url) = endpoint {
        builder = builder.with_endpoint(url.into());
    }
    builder.build()
}

/// Returns `None` unless `key` is an account key in Base64.
pub(crate) fn key_credentials(key: &str) -> Option<AzureCredentialProvider> {
    let key = AzureCredential::AccessKey(AzureAccessKey::try_new(key).ok()?);
    Some(Arc::new(StaticCredentialProvider::new(key)))
}

/// Uses the process's workload identity or client secret, or else the machine's managed identity.
pub(crate) fn identity_credentials(
    account: &str,
    container: &str,
    environment: Environment,
) -> Result<AzureCredentialProvider, ConnectError> {
    // The library exposes its providers only through a client.
    let mut builder = MicrosoftAzureBuilder::new()
        .with_account(account)
        .with_container_name(container)
        .with_http_connector(Connections::for_credentials(environment)?)
        .with_retry(http::retries());
    if let Some(url) = environment("AZURE_AUTHORITY_HOST") {
        builder = builder.with_authority_host(url.trim_end_matches('/'));
    }
    for (variable, key) in IDENTITY_VARIABLES {
        if let Some(value) = environment(variable) {
            builder = builder.with_config(key, value);
        }
    }
    let client = builder.build().map_err(|error| {
        ConnectError::fatal(format!("cannot use the Azure identity: {}", describe(&error)))
    })?;
    Ok(Arc::clone(client.credentials()))
}
