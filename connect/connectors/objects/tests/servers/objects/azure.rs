//! The Azure connectors against Azurite, Microsoft's emulator.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use connect_api::config::Config;
use e2e::platform::{DEADLINE, Part, Platform};
use e2e::vltava::{Server, free_address};
use e2e::{install, wait};
use object_store::azure::{
    AzureAccessKey, AzureAuthorizer, AzureCredential, MicrosoftAzureBuilder,
};
use object_store::client::{HttpConnector, HttpRequest};
use serde_json::json;
use tempfile::TempDir;

use super::bucket::{Plain, block_on, files_in};
use super::sink::{check_store, connector, ids_in, open, record};
use super::source::wait_for_records;

const VERSION: &str = "3.38.0";
pub(super) const ACCOUNT: &str = "test";
pub(super) const KEY: &str = "dGVzdA==";

pub(super) struct Azurite {
    pub(super) address: SocketAddr,
    _server: Server,
    _dir: TempDir,
}

impl Azurite {
    /// Starts a server with the container `lake`.
    pub(super) fn start() -> Result<Azurite> {
        let mut command = install::node(&install::npm("azurite", VERSION)?.join("azurite-blob"))?;
        let address = free_address()?;
        let dir = TempDir::new()?;
        command.args(["--disableTelemetry", "--inMemoryPersistence", "--blobHost", "127.0.0.1"]);
        command.args(["--blobPort", &address.port().to_string()]).current_dir(&dir);
        command.env("AZURITE_ACCOUNTS", format!("{ACCOUNT}:{KEY}"));
        let server = Server::start(command, &dir.path().join("log"))?.listens_on(address)?;
        let azurite = Azurite { address, _server: server, _dir: dir };
        azurite.put("?restype=container", &[], "")?;
        Ok(azurite)
    }

    fn put(&self, path: &str, headers: &[(&'static str, &str)], body: &str) -> Result<()> {
        let mut request = HttpRequest::new(body.to_owned().into());
        *request.method_mut() = reqwest::Method::PUT;
        *request.uri_mut() = format!("http://{}/{ACCOUNT}/lake{path}", self.address).parse()?;
        request.headers_mut().insert("content-length", body.len().into());
        for (name, value) in headers {
            request.headers_mut().insert(*name, value.parse()?);
        }
        let credential = AzureCredential::AccessKey(AzureAccessKey::try_new(KEY)?);
        AzureAuthorizer::new(&credential, ACCOUNT).try_authorize(&mut request)?;
        let client = Plain.connect(&Default::default())?;
        let status = block_on(async { Ok(client.execute(request).await?.status()) })?;
        ensure!(status.is_success(), "{path}: {status}");
        Ok(())
    }
}

fn config(address: SocketAddr, more: &str) -> Config {
    let pairs = format!(
        "connector.class=io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector; \
         store.url=http://{address}/{ACCOUNT}; azblob.account.name={ACCOUNT}; \
         azblob.account.key={KEY}; azblob.container.name=lake; {more}"
    );
    let pairs = pairs.split("; ").filter_map(|pair| pair.split_once('='));
    pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

#[test]
fn sink_conforms_and_assembles_large_files() -> Result<()> {
    let azurite = Azurite::start()?;
    let large = config(azurite.address, "format.class=AvroFormat; flush.size=9");
    let store = MicrosoftAzureBuilder::new()
        .with_endpoint(large["store.url"].clone())
        .with_account(ACCOUNT)
        .with_access_key(KEY)
        .with_container_name("lake")
        .with_http_connector(Plain)
        .build()?;
    assert_eq!(connector(&large).validate_live(&large), []);
    block_on(async {
        let records: Vec<_> =
            (0..9).map(|id| record("big", id, "", &"x".repeat(1 << 20))).collect();
        for _ in 0..2 {
            open(&large, "big").await.put(&records).await?;
            assert_eq!(ids_in(&store, &large, "big").await, Vec::from_iter(0..9));
        }
        assert_eq!(files_in(&store, "topics/_vltava").await?.len(), 1, "only the ledger remains");
        check_store(&store, azurite.address, config).await;
        Ok(())
    })
}

#[test]
fn source_reads_any_key_and_waits_for_or_skips_archived_blobs() -> Result<()> {
    let azurite = Azurite::start()?;
    let platform = Platform::start()?;
    for name in ["a//1", "b", "c"] {
        azurite.put(&format!("/topics/{name}"), &[("x-ms-blob-type", "BlockBlob")], name)?;
    }
    let set_tier = |tier| azurite.put("/topics/b?comp=tier", &[("x-ms-access-tier", tier)], "");
    set_tier("Archive")?;
    for behavior in ["log", "fail"] {
        let source = format!(
            "connector.class=AzureBlobStorageSourceConnector; format.class=StringFormat; \
             value.converter=StringConverter; mode=GENERIC; topic.regex.list={behavior}:.*; \
             azblob.poll.interval.ms=200; file.discovery.delay.ms=200; behavior.on.error={behavior}"
        );
        platform.put_connector(behavior, &json!(config(azurite.address, &source)))?;
    }
    assert_eq!(wait_for_records(&platform, "log", 0, 2)?, [["", "a//1"], ["", "c"]]);
    wait::until("the status to name the blob", DEADLINE, || {
        let status = platform.get(Part::Worker, "/connectors/fail/status")?.to_string();
        ensure!(status.contains("topics/b is archived"), "{status}");
        Ok(())
    })?;
    set_tier("Hot")?;
    assert_eq!(wait_for_records(&platform, "fail", 0, 3)?, [["", "a//1"], ["", "b"], ["", "c"]]);
    Ok(())
}
