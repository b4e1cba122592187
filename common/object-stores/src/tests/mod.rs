//! Configuration, and requests to mock servers on loopback.

mod archive;
mod credentials;
mod mock;
mod requests;

use super::*;

const S3: &str = "s3.bucket.name=b; store.url=http://127.0.0.1:1";
const ACCESS_KEY: &str = "aws.access.key.id=id; aws.secret.access.key=hunter2";

fn parse(cloud: Cloud, pairs: &str) -> Result<StoreSettings, Vec<ConfigProblem>> {
    let pairs = pairs.split("; ").filter_map(|pair| pair.split_once('='));
    cloud.parse(&pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect())
}

#[test]
fn error_names_invalid_key() {
    for (more, key) in [
        ("aws.access.key.id=; aws.secret.access.key=", "aws.access.key.id"),
        ("aws.secret.access.key= ", "aws.secret.access.key"),
        ("s3.bucket.name=a/b", "s3.bucket.name"),
        ("store.url=127.0.0.1:1", "store.url"),
        ("s3.path.style.access.enabled=false", "s3.path.style.access.enabled"),
        ("s3.ssea.name=AES256; s3.sse.kms.key.id=k", "s3.ssea.name"),
        ("s3.credentials.provider.class=com.example.Own", "s3.credentials.provider.class"),
    ] {
        let problems = parse(Cloud::S3, &format!("{S3}; {ACCESS_KEY}; {more}")).unwrap_err();
        assert_eq!(problems[0].key, key, "{more}");
    }
    assert_eq!(parse(Cloud::Gcs, "gcs.bucket.name=b").unwrap_err()[0].key, "gcs.credentials.path");
}

#[test]
fn workers_gcs_credentials_require_a_google_endpoint() {
    for (key, value, is_accepted) in [
        ("store.url", "", true),
        ("store.url", "https://storage-private.p.googleapis.com", true),
        ("store.url", "http://storage.googleapis.com", false),
        ("store.url", "https://storage.googleapis.com.example", false),
        ("store.ssl.truststore.certificates", "pem", false),
    ] {
        let pairs = format!("gcs.bucket.name=b; gcs.credentials.default=true; {key}={value}");
        assert_eq!(parse(Cloud::Gcs, &pairs).is_ok(), is_accepted, "{key}={value}");
    }
}

#[test]
fn creates_clients_without_leaking_secrets_in_errors() {
    let open = |cloud, pairs: &str| {
        let settings = parse(cloud, &format!("store.url=http://127.0.0.1:1; {pairs}")).unwrap();
        assert!(!format!("{settings:?}").contains("hunter2"));
        settings.open(&ConnectorContext::new("", Path::new("/"))).map(drop)
    };
    for encryption in ["s3.ssea.name=aes256", "s3.sse.kms.key.id=k", "s3.sse.customer.key=a2V5"] {
        open(Cloud::S3, &format!("{S3}; {ACCESS_KEY}; {encryption}")).unwrap();
    }
    open(Cloud::Azure, "azblob.account.name=a; azblob.account.key=a2V5").unwrap();
    for (cloud, pairs) in [
        (Cloud::Azure, "azblob.account.name=a; azblob.account.key=hunter2!"),
        (Cloud::Gcs, "gcs.bucket.name=b; gcs.credentials.json=\"hunter2\""),
    ] {
        assert!(!open(cloud, pairs).unwrap_err().to_string().contains("hunter2"));
    }
    let source = "403: <Error><Code>SignatureDoesNotMatch</Code><Request>hunter2</Request>".into();
    let error = failure("write", &object_store::Error::Generic { store: "S3", source });
    assert_eq!(error.to_string(), "cannot write: Generic S3 error: 403: SignatureDoesNotMatch");
}
