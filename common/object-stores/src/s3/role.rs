//! Assumes an IAM role, with the keys of Confluent's `AwsAssumeRoleCredentialsProvider`.

use std::time::Duration;

use connect_api::config::ConfigType::{Password, String as Text};
use connect_api::config::Importance::Low;
use connect_api::config::{ConfigKey, Parsed, Validator};
use object_store::aws::{AwsAuthorizer, AwsCredential, AwsCredentialProvider};
use object_store::client::{HttpRequest, HttpService};
use reqwest::Method;
use reqwest::header::CONTENT_TYPE;
use url::Url;
use url::form_urlencoded::Serializer;

use crate::error::BoxError;
use crate::http::Connections;
use crate::temporary::Issuer;
use crate::{Environment, check_token, non_empty};

pub(super) const ARN: &str = "s3.credentials.provider.sts.role.arn";
const SESSION: &str = "s3.credentials.provider.sts.role.session.name";
const EXTERNAL_ID: &str = "s3.credentials.provider.sts.role.external.id";
const REGION: &str = "s3.credentials.provider.sts.region";

/// The longest session that STS allows when one role assumes another.
const LIFETIME: Duration = Duration::from_secs(3600);

pub(super) fn keys() -> [ConfigKey; 4] {
    [
        ConfigKey::optional(ARN, Text).doc(Low, "The role for AwsAssumeRoleCredentialsProvider."),
        ConfigKey::with_default(SESSION, Text, "vltava").doc(Low, "The name of the role session."),
        ConfigKey::optional(EXTERNAL_ID, Password)
            .doc(Low, "The external ID that the role requires."),
        ConfigKey::optional(REGION, Text)
            .check(Validator::Custom(check_region))
            .doc(Low, "The STS region. Defaults to the worker's AWS_REGION, then to s3.region."),
    ]
}

fn check_region(text: &str) -> Result<(), String> {
    let is_region = text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    is_region.then_some(()).ok_or_else(|| "expected a region such as eu-west-1".to_owned())
}

/// An endpoint of the Security Token Service.
#[derive(Debug)]
pub(super) struct Sts {
    pub(super) url: String,
    region: String,
}

impl Sts {
    pub(super) fn new(parsed: &Parsed, environment: Environment) -> Sts {
        let region = non_empty(parsed, REGION)
            .map(str::to_ascii_lowercase)
            .or_else(|| environment("AWS_REGION"))
            .unwrap_or_else(|| super::region(parsed));
        Sts::in_region(region, environment)
    }

    pub(super) fn in_region(region: String, environment: Environment) -> Sts {
        let domain = super::domain(&region);
        let url = environment("AWS_ENDPOINT_URL_STS");
        Sts { url: url.unwrap_or_else(|| format!("https://sts.{region}.{domain}")), region }
    }
}

#[derive(Debug)]
pub(super) struct AssumedRole {
    pub(super) parsed: Parsed,
    pub(super) sts: Sts,
    pub(super) caller: AwsCredentialProvider,
    pub(super) connections: Connections,
}

impl AssumedRole {
    fn request(&self) -> Result<HttpRequest, BoxError> {
        let role = [("RoleArn", ARN), ("RoleSessionName", SESSION), ("ExternalId", EXTERNAL_ID)];
        let form = Serializer::new(String::new())
            .append_pair("Action", "AssumeRole")
            .append_pair("Version", "2011-06-15")
            .append_pair("DurationSeconds", &LIFETIME.as_secs().to_string())
            .extend_pairs(
                role.iter().filter_map(|(name, key)| Some((name, non_empty(&self.parsed, key)?))),
            )
            .finish();
        let mut request = HttpRequest::new(form.into());
        *request.method_mut() = Method::POST;
        *request.uri_mut() = Url::parse(&self.sts.url)?.as_str().parse()?;
        request.headers_mut().insert(CONTENT_TYPE, "application/x-www-form-urlencoded".parse()?);
        Ok(request)
    }
}

impl Issuer for AssumedRole {
    const NAME: &'static str = "STS";
    type Credential = AwsCredential;

    async fn issue(&self) -> Result<(AwsCredential, Duration), BoxError> {
        let caller = self.caller.get_credential().await?;
        let mut request = self.request()?;
        AwsAuthorizer::new(&caller, "sts", &self.sts.region).try_authorize(&mut request, None)?;
        let (head, body) = self.connections.0.call(request).await?.into_parts();
        let body = body.bytes().await?;
        let xml = String::from_utf8_lossy(&body);
        let element = |name: &str| {
            let text = xml.split_once(&format!("<{name}>"))?.1.split_once('<')?.0.trim();
            check_token(text).is_ok().then(|| text.to_owned())
        };
        match ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(element) {
            [Some(key_id), Some(secret_key), token @ Some(_)] if head.status.is_success() => {
                Ok((AwsCredential { key_id, secret_key, token }, LIFETIME))
            }
            _ => {
                let code = element("Code").unwrap_or_default();
                Err(format!("cannot assume the role in {ARN}: {} {code}", head.status).into())
            }
        }
    }
}
