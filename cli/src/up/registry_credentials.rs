//! The user and the password for an app's schema registry, which Kubernetes puts into the environment from a Secret.

use crds::streams_app::resource::USER_INFO_VARIABLE;
use reqwest::Url;
use streams::app::spec::AppSpec;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("the credentials in {USER_INFO_VARIABLE} must look like USER:PASSWORD")]
pub(crate) struct Malformed;

/// The app to compile: if it names a Secret, its registry's URLs have `user_info`. Without that it is as it was written, since checks
/// and tests ask no registry, and that of `vltava up` asks for no password.
pub(crate) fn add(spec: &AppSpec, user_info: Option<&str>) -> Result<AppSpec, Malformed> {
    let mut spec = spec.clone();
    let registry = spec.schema_registry.as_mut().filter(|r| r.credentials_secret.is_some());
    if let Some((registry, user_info)) = registry.zip(user_info) {
        // A Secret that is made of a file ends with a line break.
        let user_info = user_info.trim_end_matches(['\r', '\n']);
        let (user, password) = user_info.split_once(':').ok_or(Malformed)?;
        // A wrong URL stays, and the compiler reports it.
        let with = |url: &str| with_user(url, user, password).unwrap_or_else(|| url.to_owned());
        registry.url = registry.url.split(',').map(with).collect::<Vec<_>>().join(",");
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
    fn every_instance_gets_the_password_whatever_characters_it_has() {
        let user = "me:a%3A%2C%2541%2F%40%23";
        let expected = format!("http://{user}@a:1/,https://{user}@b/");
        assert_eq!(urls(Some("login"), Some("me:a:,%41/@#\n")), Ok(expected));
        assert_eq!(urls(Some("login"), Some("hunter2")), Err(Malformed));
    }

    #[test]
    fn only_an_app_that_names_a_secret_gets_it() {
        for urls in [urls(None, Some("me:hunter2")), urls(Some("login"), None)] {
            assert_eq!(urls.as_deref(), Ok("http://a:1, https://old:one@b"));
        }
    }
}
