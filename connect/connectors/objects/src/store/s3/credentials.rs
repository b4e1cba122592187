//! S3 credentials. The environment and instance role are used only if a provider class selects
//! them.

use connect_api::config::ConfigType::{Class, Password, String as Text};
use connect_api::config::Importance::{High, Low};
use connect_api::config::{ConfigKey, ConfigProblem, Parsed, Validator};

use crate::store::{check_token, given};

const KEY_ID: &str = "aws.access.key.id";
const SECRET: &str = "aws.secret.access.key";
const TOKEN: &str = "aws.session.token";
const PROVIDER: &str = "s3.credentials.provider.class";

/// Client options. Their uppercase forms are the environment variables.
const KEYS: &[&str] = &["aws_access_key_id", "aws_secret_access_key", "aws_session_token"];
const WEB_IDENTITY: &[&str] =
    &["aws_web_identity_token_file", "aws_role_arn", "aws_role_session_name"];
const POD: &[&str] =
    &["aws_container_credentials_full_uri", "aws_container_authorization_token_file"];
const CONTAINER: &[&str] = &["aws_container_credentials_relative_uri"];

type Options = Vec<(&'static str, String)>;

enum Provider {
    Keys,
    Anonymous,
    /// The first set whose first two variables are defined, optionally falling back to the instance
    /// role.
    Environment {
        sets: &'static [&'static [&'static str]],
        or_machine: bool,
    },
}

pub(super) fn keys() -> [ConfigKey; 4] {
    let key = |name, type_| ConfigKey::optional(name, type_).check(Validator::Custom(check_token));
    [
        key(KEY_ID, Text).doc(High, "The ID of the access key."),
        key(SECRET, Password).doc(High, "The secret of the access key."),
        key(TOKEN, Password).doc(Low, "The token of a temporary access key."),
        ConfigKey::optional(PROVIDER, Class).doc(
            High,
            "Where to look without an access key: DefaultCredentialsProvider, or the provider of AWS's SDK for EnvironmentVariable, \
             WebIdentityToken, Container, InstanceProfile or Anonymous credentials.",
        ),
    ]
}

pub(super) fn check(parsed: &Parsed) -> Result<(), ConfigProblem> {
    provider(parsed).map(drop)
}

fn provider(parsed: &Parsed) -> Result<Provider, ConfigProblem> {
    let class = given(parsed, PROVIDER).unwrap_or_default().to_ascii_lowercase();
    let packages = ["com.amazonaws.auth.", "software.amazon.awssdk.auth.credentials."];
    let name = packages.iter().find_map(|package| class.strip_prefix(package)).unwrap_or(&class);
    let of = |sets, or_machine| Some(Provider::Environment { sets, or_machine });
    let named = match name.trim_end_matches("chain").trim_end_matches("credentialsprovider") {
        "" => None,
        "default" | "defaultaws" => of(&[KEYS, WEB_IDENTITY, CONTAINER, POD], true),
        "environmentvariable" => of(&[KEYS], false),
        "webidentitytoken" | "webidentitytokenfile" => of(&[WEB_IDENTITY], false),
        "container" => of(&[CONTAINER, POD], false),
        "instanceprofile" => of(&[], true),
        "anonymous" => Some(Provider::Anonymous),
        _ => return Err(ConfigProblem::invalid(PROVIDER, "this provider is not supported")),
    };
    match (given(parsed, KEY_ID), given(parsed, SECRET)) {
        (Some(_), Some(_)) => Ok(Provider::Keys),
        (Some(_), None) => Err(ConfigProblem::invalid(SECRET, format!("{KEY_ID} needs it"))),
        (None, Some(_)) => Err(ConfigProblem::invalid(KEY_ID, format!("{SECRET} needs it"))),
        (None, None) => named.ok_or_else(|| {
            let why = format!("give an access key, or set {PROVIDER}=DefaultCredentialsProvider to use the worker's own credentials");
            ConfigProblem::invalid(KEY_ID, why)
        }),
    }
}

/// With no options, the client uses the instance role.
pub(in crate::store) fn options(
    parsed: &Parsed,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<Options, ConfigProblem> {
    let (sets, or_machine) = match provider(parsed)? {
        Provider::Anonymous => return Ok(vec![("aws_skip_signature", "true".to_owned())]),
        Provider::Keys => {
            let values = KEYS.iter().zip([KEY_ID, SECRET, TOKEN]);
            return Ok(values
                .filter_map(|(to, key)| Some((*to, given(parsed, key)?.to_owned())))
                .collect());
        }
        Provider::Environment { sets, or_machine } => (sets, or_machine),
    };
    let read = |option: &&'static str| {
        let value = variable(&option.to_ascii_uppercase())?.trim().to_owned();
        (!value.is_empty()).then_some((*option, value))
    };
    match sets.iter().find(|set| set.iter().take(2).all(|option| read(option).is_some())) {
        Some(set) => Ok(set.iter().filter_map(read).collect()),
        None if or_machine => Ok(Vec::new()),
        None => Err(ConfigProblem::invalid(
            PROVIDER,
            "the worker's environment has no such credentials",
        )),
    }
}
