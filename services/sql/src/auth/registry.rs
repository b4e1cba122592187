//! Creates each session's client of the schema registry.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use http_server::login::Credentials;
use parking_lot::Mutex;
use reqwest::Url;
use sql_session::Registry;
use transport::Properties;

use crate::StartError;

pub(crate) struct Registries {
    http: reqwest::Client,
    has_user_credentials: bool,
    location: Mutex<Option<Location>>,
}

struct Location {
    urls: String,
    is_https: bool,
}

impl Registries {
    pub(crate) fn new(
        properties: &Properties,
        has_user_credentials: bool,
    ) -> Result<Self, StartError> {
        let http =
            http_login::delegation::http_client(properties, has_user_credentials)?.build()?;
        Ok(Self { http, has_user_credentials, location: Mutex::default() })
    }

    /// Sets the comma-separated URLs for new sessions.
    pub(crate) fn set_urls(&self, urls: Option<&str>) -> Result<(), StartError> {
        *self.location.lock() = urls.map(|urls| self.locate(urls)).transpose()?;
        Ok(())
    }

    fn locate(&self, urls: &str) -> Result<Location, StartError> {
        Registry::with_authorization(urls, self.http.clone(), None)
            .map_err(StartError::Registry)?;
        let mut location = Location { urls: urls.to_owned(), is_https: true };
        if self.has_user_credentials {
            let mut parsed: Vec<Url> = urls.split(',').filter_map(|url| url.parse().ok()).collect();
            for url in &mut parsed {
                // The registry would apply the permissions of the account in the URL instead of the
                // user's. These calls fail only for a URL that cannot contain an account.
                let _ = url.set_password(None);
                let _ = url.set_username("");
                location.is_https &= url.scheme() == "https";
            }
            location.urls = parsed.iter().map(Url::as_str).collect::<Vec<_>>().join(",");
        }
        Ok(location)
    }

    /// Returns a client that sends a user's credentials, but only over TLS.
    pub(crate) fn client(
        &self,
        credentials: Option<&Credentials>,
    ) -> sql_types::Result<Option<Registry>> {
        let location = self.location.lock();
        let Some(Location { urls, is_https }) = &*location else { return Ok(None) };
        let authorization = if *is_https { credentials.and_then(authorization) } else { None };
        Registry::with_authorization(urls, self.http.clone(), authorization.as_deref()).map(Some)
    }
}

fn authorization(credentials: &Credentials) -> Option<String> {
    match credentials {
        Credentials::Basic { user, password } => {
            Some(format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
        }
        Credentials::Bearer { token } => Some(format!("Bearer {token}")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_never_act_as_the_account_in_a_url_or_send_credentials_in_plaintext() {
        let locate = |has_user_credentials, urls| {
            let registries = Registries::new(&Properties::new(), has_user_credentials).unwrap();
            let Location { urls, is_https } = registries.locate(urls).unwrap();
            (urls, is_https)
        };
        assert_eq!(locate(true, "https://u:p@a"), ("https://a/".to_owned(), true));
        assert_eq!(locate(true, "https://a, http://u:p@b"), ("https://a/,http://b/".into(), false));
        assert_eq!(locate(false, "http://u:p@a").0, "http://u:p@a");
    }
}
