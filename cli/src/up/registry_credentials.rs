//! An app's schema registry credentials, which Kubernetes injects from a Secret into the
//! environment.

use crds::streams_app::resource::USER_INFO_VARIABLE;
use reqwest::Url;
use streams::app::spec::AppSpec;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("the credentials in {USER_INFO_VARIABLE} must look like USER:PASSWORD")]
pub(crate) struct Malformed;

/// Adds `user_info` to the registry URLs if the app references a Secret. Without it the spec is
/// unchanged: checks and tests use no registry, and that of `vltava up` needs no password.
pub(crate) fn add(spec: &AppSpec, user_info: Option<&str>) -> Result<AppSpec, Malformed> {
    let mut spec = spec.clone();
    let registry = spec.schema_registry.as_mut().filter(|r| r.credentials_secret.is_some());
    if let Some((registry, user_info)) = registry.zip(user_info) {
        // A Secret created from a file has a trailing newline.
        let user_info = user_info.trim_end_matches(['\r', '\n']);
        let (user, password) = user_info.split_once(':').ok_or(Malformed)?;
        // Leave an invalid URL for the compiler to report.
        let add_credentials =
            |url: &str| with_user(url, user, password).unwrap_or_else(|| url.to_owned());
        registry.url = registry.url.split(',').map(add_credentials).collect::<Vec<_>>().join(",");
    }
    Ok(spec)
}

fn with_user(url: &str, user: &str, password: &str) -> Option<String> {
    // `Url` encodes every other special character.
    let encoded = |text: &str| text.replace('%', "%25").replace(',', "%2C");
    let mut url = Url::parse(url.trim()).ok()?;
    url.set_username(&encoded(user)).ok()?;
    url.set_password(Some(&encoded(password))).ok()?;
    Some(url.into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn urls(secret: Option<&str>, user_info: Option<&str>) -> Result<String, Malformed> {
        let registry = json!({"url": "http://a:1, https://old:one@b", "credentialsSecret": secret});
        let mut spec = AppSpec::default();
        spec.schema_registry = serde_json::from_value(registry).expect("a registry");
        Ok(add(&spec, user_info)?.schema_registry.expect("a registry").url)
    }

    #[test]
    fn adds_encoded_password_to_every_url() {
        let user = "me:a%3A%2C%2541%2F%40%23";
        let expected = format!("http://{user}@a:1/,https://{user}@b/");
        assert_eq!(urls(Some("login"), Some("me:a:,%41/@#\n")), Ok(expected));
        assert_eq!(urls(Some("login"), Some("hunter2")), Err(Malformed));
    }

    #[test]
    fn adds_credentials_only_if_app_references_secret() {
        for urls in [urls(None, Some("me:hunter2")), urls(Some("login"), None)] {
            assert_eq!(urls.as_deref(), Ok("http://a:1, https://old:one@b"));
        }
    }
}
