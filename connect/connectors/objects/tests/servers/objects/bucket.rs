//! Helpers to inspect the bucket and configure access to it.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use anyhow::Result;
use bytes::Bytes;
use connect_api::config::Config;
use e2e::s3::{ACCESS_KEY, BUCKET, REGION, S3, SECRET_KEY};
use futures_util::{StreamExt, TryStreamExt};
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::client::{HttpClient, HttpConnector};
use object_store::{ClientOptions, ObjectMeta, ObjectStore, ObjectStoreExt};

pub(crate) const SINK: &str = "io.confluent.connect.s3.S3SinkConnector";

/// Returns a sink configuration for `address`. `more` is `key=value; key=value`.
pub(crate) fn config(address: SocketAddr, more: &str) -> Config {
    let pairs = format!(
        "connector.class={SINK}; store.url=http://{address}; s3.bucket.name={BUCKET}; s3.region={REGION}; \
         aws.access.key.id={ACCESS_KEY}; aws.secret.access.key={SECRET_KEY}; {more}"
    );
    let pairs = pairs.split("; ").filter_map(|pair| pair.split_once('='));
    pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

#[derive(Debug)]
pub(crate) struct Plain;

impl HttpConnector for Plain {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = transport::http::plain().timeout(e2e::platform::DEADLINE);
        Ok(HttpClient::new(client.build().unwrap()))
    }
}

pub(crate) fn client(s3: &S3) -> AmazonS3 {
    let builder = AmazonS3Builder::new().with_endpoint(s3.url()).with_http_connector(Plain);
    let builder = builder.with_access_key_id(ACCESS_KEY).with_secret_access_key(SECRET_KEY);
    builder.with_bucket_name(BUCKET).with_region(REGION).build().unwrap()
}

pub(crate) async fn list(s3: &S3, dir: &str) -> Result<Vec<ObjectMeta>> {
    Ok(client(s3).list(Some(&dir.into())).try_collect().await?)
}

pub(crate) async fn files(s3: &S3, dir: &str) -> Result<BTreeMap<String, Bytes>> {
    files_in(&client(s3), dir).await
}

pub(crate) async fn files_in(
    client: &dyn ObjectStore,
    dir: &str,
) -> Result<BTreeMap<String, Bytes>> {
    let objects: Vec<_> = client.list(Some(&dir.into())).try_collect().await?;
    let reads = objects.into_iter().map(|object| async move {
        let bytes = client.get(&object.location).await?.bytes().await?;
        anyhow::Ok((object.location.to_string(), bytes))
    });
    let reads: Vec<_> = reads.collect();
    futures_util::stream::iter(reads).buffered(4).try_collect().await
}

pub(crate) fn block_on<T>(call: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(call)
}
