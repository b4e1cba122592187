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
const DESTINATION_SECRET_VARIABLE: &str = "VLTAVA_ARCHIVE_TO_SECRET_KEY";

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

/// The flags of a second archive, which inherits no option of the first.
#[derive(Debug, Args)]
#[command(next_help_heading = "Destination")]
pub(super) struct DestinationArgs {
    /// Location of the copy, in the form of --url. It must be empty, or hold an earlier copy
    #[arg(long = "to", value_name = "URL", value_parser = NonEmptyStringValueParser::new())]
    to_url: String,
    /// Like --endpoint
    #[arg(long, value_name = "URL")]
    to_endpoint: Option<String>,
    /// Like --region
    #[arg(long, value_name = "REGION")]
    to_region: Option<String>,
    /// Like --access-key-id
    #[arg(long, value_name = "ID")]
    to_access_key_id: Option<String>,
    /// Like --secret-key-file. Defaults to the value of VLTAVA_ARCHIVE_TO_SECRET_KEY, and then to the
    /// cloud's usual credentials
    #[arg(long, value_name = "FILE")]
    to_secret_key_file: Option<PathBuf>,
    /// Like --ca-file
    #[arg(long, value_name = "FILE")]
    to_ca_file: Option<PathBuf>,
}

type Options = BTreeMap<String, String>;

impl LocationArgs {
    /// Opens the archive without sending a request. The archive at `recovery_url` has its attached
    /// objects, and is opened with the same options.
    pub(super) fn open(&self, recovery_url: Option<&str>) -> anyhow::Result<Bucket> {
        let options = self.options("--", SECRET_VARIABLE)?;
        let source = recovery_url.map(|url| open("--recovery-url", url, &options)).transpose()?;
        Ok(open("--url", &self.url, &options)?.with_source(source))
    }

    /// Returns the store's options. Errors name the flags with `flag_prefix`.
    fn options(&self, flag_prefix: &str, secret_variable: &str) -> anyhow::Result<Options> {
        let read = |name: &str, path: &Path| read(&format!("{flag_prefix}{name}"), path);
        let secret = match &self.secret_key_file {
            Some(path) => Some(read("secret-key-file", path)?),
            None => std::env::var(secret_variable).ok(),
        };
        let authorities = self.ca_file.as_ref().map(|path| read("ca-file", path)).transpose()?;
        let options = [
            (ENDPOINT, self.endpoint.clone()),
            (REGION, self.region.clone()),
            (ACCESS_KEY_ID, self.access_key_id.clone()),
            (SECRET_KEY, secret),
            (CA_CERTIFICATES, authorities),
        ];
        Ok(options
            .into_iter()
            .filter_map(|(key, value)| Some((key.to_owned(), value?.trim().to_owned())))
            .filter(|(_, value)| !value.is_empty())
            .collect())
    }
}

impl DestinationArgs {
    /// Opens the destination without sending a request.
    pub(super) fn open(self) -> anyhow::Result<Bucket> {
        let location = LocationArgs {
            url: self.to_url,
            endpoint: self.to_endpoint,
            region: self.to_region,
            access_key_id: self.to_access_key_id,
            secret_key_file: self.to_secret_key_file,
            ca_file: self.to_ca_file,
        };
        open("--to", &location.url, &location.options("--to-", DESTINATION_SECRET_VARIABLE)?)
    }
}

/// The error omits the URL, since a rejected one may contain a password.
fn open(flag: &str, url: &str, options: &Options) -> anyhow::Result<Bucket> {
    let settings = StoreSettings { url: url.to_owned(), options: options.clone() };
    let store = archive::open_store(&settings).with_context(|| format!("cannot open {flag}"))?;
    Ok(Bucket::new(url, store))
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
