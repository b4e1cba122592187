//! Sequential uploads of JSON Lines files.

use anyhow::Result;
use e2e::s3::{ACCESS_KEY, BUCKET, REGION, SECRET_KEY};
use object_store::aws::AmazonS3Builder;
use object_store::client::{HttpClient, HttpConnector};
use object_store::path::Path;
use object_store::{ClientOptions, ObjectStore as _, PutMode};

use crate::Input;

#[derive(Debug)]
struct Connections(reqwest::Client);

impl HttpConnector for Connections {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.0.clone()))
    }
}

/// Names each file with `prefix` and its first offset.
pub(crate) async fn write(
    mut input: Input,
    http: reqwest::Client,
    url: &str,
    (prefix, file_records): (&str, u64),
) -> Result<()> {
    let store = AmazonS3Builder::new()
        .with_endpoint(url)
        .with_bucket_name(BUCKET)
        .with_region(REGION)
        .with_access_key_id(ACCESS_KEY)
        .with_secret_access_key(SECRET_KEY)
        .with_http_connector(Connections(http))
        .build()?;
    let mut first = 0;
    while let Some(body) = input.body(file_records, |_, _| Ok(())).await? {
        let path = Path::parse(format!("{prefix}{first:010}.json"))?;
        store.put_opts(&path, body.into(), PutMode::Create.into()).await?;
        first += file_records;
    }
    Ok(())
}
