//! Azure Blob Storage configuration.

use std::sync::Arc;

use connect_api::ConnectError;
use connect_api::config::ConfigType::{Password, String as Text};
use connect_api::config::Importance::High;
use connect_api::config::{ConfigKey, Parsed, Validator};
use object_store::azure::{AzureAccessKey, AzureCredential, MicrosoftAzure, MicrosoftAzureBuilder};

use super::adapter::{Adapter, Api};
use super::check_name;
use super::http::{self, Connections};

pub(crate) const CONTAINER: &str = "azblob.container.name";
const ACCOUNT: &str = "azblob.account.name";
const KEY: &str = "azblob.account.key";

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
    let key = AzureAccessKey::try_new(text(KEY)).map_err(|_| invalid())?;
    let credential = Arc::new(AzureCredential::AccessKey(key));
    let api = Api::Azure { credential, account: text(ACCOUNT).to_owned() };
    let mut builder = MicrosoftAzureBuilder::new()
        .with_account(text(ACCOUNT))
        .with_access_key(text(KEY))
        .with_container_name(text(CONTAINER))
        .with_http_connector(Adapter::new(connections, api))
        .with_retry(http::retries());
    if let Some(url) = http::endpoint(parsed) {
        builder = builder.with_endpoint(url.into());
    }
    builder.build().map_err(|_| invalid())
}
