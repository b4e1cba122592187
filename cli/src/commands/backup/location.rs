//! The flags that locate an archive in its store.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use archive::{Bucket, SelectError, Selector};
use archive_api::store::{
    ACCESS_KEY_ID, CA_CERTIFICATES, ENDPOINT, REGION, SECRET_KEY, StoreSettings,
};
use clap::Args;
use clap::builder::NonEmptyStringValueParser;

const SECRET_VARIABLE: &str = "VLTAVA_ARCHIVE_SECRET_KEY";

#[derive(Debug, Args)]
#[command(next_help_heading = "Archive")]
pub(super) struct LocationArgs {
    /// The brokers' archive.url: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or a
    /// directory
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    url: String,
    /// Address of a store that is not the cloud's own
    #[arg(long, value_name = "URL")]
    endpoint: Option<String>,
    /// Region of an S3 bucket. Defaults to AWS_REGION, AWS_DEFAULT_REGION or us-east-1
    #[arg(long)]
    region: Option<String>,
    /// Id of an S3 access key, or name of an Azure storage account
    #[arg(long, value_name = "ID")]
    access_key_id: Option<String>,
    /// File with the S3 secret key, Azure account key or Google service account key. Defaults to the
    /// value of VLTAVA_ARCHIVE_SECRET_KEY, and then to the cloud's usual credentials
    #[arg(long, value_name = "FILE")]
    secret_key_file: Option<PathBuf>,
    /// PEM file with the CAs to trust instead of the system's
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
}

impl LocationArgs {
    /// Opens the archive without sending a request. The archive at `recovery_url` has its attached
    /// objects, and is opened with the same options.
    pub(super) fn open(self, recovery_url: Option<&str>) -> anyhow::Result<Bucket> {
        let secret = match &self.secret_key_file {
            Some(path) => Some(read("--secret-key-file", path)?),
            None => std::env::var(SECRET_VARIABLE).ok(),
        };
        let authorities = self.ca_file.map(|path| read("--ca-file", &path)).transpose()?;
        let options = [
            (ENDPOINT, self.endpoint),
            (REGION, self.region),
            (ACCESS_KEY_ID, self.access_key_id),
            (SECRET_KEY, secret),
            (CA_CERTIFICATES, authorities),
        ];
        let options: BTreeMap<_, _> = options
            .into_iter()
            .filter_map(|(key, value)| Some((key.to_owned(), value?.trim().to_owned())))
            .filter(|(_, value)| !value.is_empty())
            .collect();
        // The context omits the URL, since a rejected one may contain a password.
        let open = |flag: &str, url: &str| {
            let settings = StoreSettings { url: url.to_owned(), options: options.clone() };
            let store = archive::open_store(&settings);
            anyhow::Ok(Bucket::new(url, store.with_context(|| format!("cannot open {flag}"))?))
        };
        let source = recovery_url.map(|url| open("--recovery-url", url)).transpose()?;
        Ok(open("--url", &self.url)?.with_source(source))
    }
}

/// Reads the newest point of an archive.
pub(super) async fn selector(bucket: &Bucket) -> anyhow::Result<Selector<'_>> {
    Selector::new(bucket).await.map_err(|error| match error {
        SelectError::Empty { .. } => anyhow!("{error}; --url must be the brokers' archive.url"),
        error => error.into(),
    })
}

/// The error omits the path, in case the user has passed the secret itself.
fn read(flag: &str, path: &Path) -> anyhow::Result<String> {
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read {flag}"))?;
    ensure!(!text.trim().is_empty(), "{flag} names an empty file");
    Ok(text)
}
