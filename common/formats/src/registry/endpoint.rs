//! Registry addresses and credentials.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::percent_decode_str;
use url::Url;

use super::RegistryError;

/// A username and password, or a token. Redacted in `Debug` output.
#[derive(Clone, PartialEq, Eq)]
pub struct Credentials {
    pub(super) header: String,
}

impl Credentials {
    /// Parses `user:password`.
    pub fn parse(user_info: &str) -> Option<Credentials> {
        let (user, password) = user_info.split_once(':')?;
        Some(Credentials::basic(user, password))
    }

    /// Wraps an `Authorization` header value, which is forwarded unchanged.
    pub fn of_header(header: &str) -> Credentials {
        Credentials { header: header.to_owned() }
    }

    fn basic(user: &str, password: &str) -> Credentials {
        let encoded = BASE64_STANDARD.encode(format!("{user}:{password}"));
        Credentials { header: format!("Basic {encoded}") }
    }
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("[hidden]")
    }
}

/// One instance of a registry.
#[derive(Clone, Debug)]
pub struct Endpoint {
    /// The URL without credentials or a trailing slash. Safe to log.
    pub(super) url: String,
    pub(super) credentials: Option<Credentials>,
}

impl Endpoint {
    /// Parses a URL, which may include a username and password.
    ///
    /// # Errors
    /// If `text` is not an `http` or `https` URL. The error does not include it.
    pub fn parse(text: &str) -> Result<Endpoint, RegistryError> {
        let malformed = || {
            let message = "a URL must look like http://host:8081 or https://host, \
                        with special characters in a password percent-encoded";
            RegistryError::Unusable(message.to_owned())
        };
        let mut url = Url::parse(text).map_err(|_| malformed())?;
        // A password with `/`, `?` or `#` in it would end up in these parts, which messages show.
        let has_extra_parts =
            url.path().contains('@') || url.query().is_some() || url.fragment().is_some();
        if !matches!(url.scheme(), "http" | "https") || has_extra_parts {
            return Err(malformed());
        }
        let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let credentials = (!url.username().is_empty() || url.password().is_some()).then(|| {
            let password = decode(url.password().unwrap_or_default());
            Credentials::basic(&decode(url.username()), &password)
        });
        url.set_username("").and_then(|()| url.set_password(None)).map_err(|()| malformed())?;
        Ok(Endpoint { url: url.as_str().trim_end_matches('/').to_owned(), credentials })
    }

    /// Parses the comma-separated URLs of at least one instance.
    #[doc(hidden)]
    pub fn parse_list(urls: &str) -> Result<Vec<Endpoint>, RegistryError> {
        let urls = urls.split(',').map(str::trim).filter(|url| !url.is_empty());
        let endpoints: Vec<_> = urls.map(Endpoint::parse).collect::<Result<_, _>>()?;
        if endpoints.is_empty() {
            return Err(RegistryError::Unusable("at least one URL is needed".to_owned()));
        }
        Ok(endpoints)
    }

    pub fn is_https(&self) -> bool {
        self.url.starts_with("https:")
    }

    pub fn has_credentials(&self) -> bool {
        self.credentials.is_some()
    }

    /// Switches to TLS on the same host and port.
    #[must_use]
    pub fn with_tls(self) -> Endpoint {
        let Some(url) = super::upgrade::with_tls(&self.url) else { return self };
        Endpoint { url: url.as_str().trim_end_matches('/').to_owned(), ..self }
    }

    /// Overrides the credentials from the URL.
    #[must_use]
    pub fn with_credentials(self, credentials: Credentials) -> Endpoint {
        Endpoint { credentials: Some(credentials), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extracts_credentials_from_url() {
        let endpoint = Endpoint::parse("HTTP://me:s3%2Fcret@registry:8081/api/").unwrap();
        assert_eq!(endpoint.url, "http://registry:8081/api");
        assert_eq!(endpoint.credentials, Credentials::parse("me:s3/cret"));
        assert!(!format!("{endpoint:?}").contains("cret"));
    }

    #[test]
    fn error_omits_invalid_url() {
        for url in ["me:cret@a", "http://me:1/cret@a", "http://me:1#cret@a", "ftp://me:cret@a"] {
            assert!(!Endpoint::parse(url).unwrap_err().to_string().contains("cret"), "{url}");
        }
    }
}
