//! [`JwksLocation`]: the file or web address of an identity provider's keys.

use std::path::{Path, PathBuf};
use std::time::Duration;

use reqwest::Url;
use security::sasl::oauth::KeySet;
use transport::Properties;

const MAX_BYTES: usize = 1 << 20;
/// Timeout for fetching keys, and for a login that waits for them.
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) enum JwksLocation {
    File(PathBuf),
    Http(reqwest::Client, Url),
}

impl JwksLocation {
    pub(super) fn parse(url: &str, options: &Properties) -> Result<Self, String> {
        let url = Url::parse(url).map_err(|error| error.to_string())?;
        match url.scheme() {
            "file" => url
                .to_file_path()
                .map(Self::File)
                .map_err(|()| "it is not a valid file path".to_owned()),
            "http" | "https" => {
                let client = transport::http::client(options).map_err(|error| error.to_string())?;
                // A redirection could lead from https to http.
                let client = client.timeout(TIMEOUT).redirect(reqwest::redirect::Policy::none());
                Ok(Self::Http(client.build().map_err(error_chain)?, url))
            }
            _ => Err("it must start with https:, http: or file:".to_owned()),
        }
    }

    pub(super) async fn load(&self) -> Result<KeySet, String> {
        match self {
            Self::File(path) => {
                let path = path.clone();
                tokio::task::spawn_blocking(move || read(&path)).await.map_err(|e| e.to_string())?
            }
            Self::Http(client, url) => download(client, url).await,
        }
    }
}

pub(super) fn read(path: &Path) -> Result<KeySet, String> {
    let json = std::fs::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
    KeySet::parse(&json).map_err(|error| format!("{}: {error}", path.display()))
}

async fn download(client: &reqwest::Client, url: &Url) -> Result<KeySet, String> {
    let mut response = client.get(url.clone()).send().await.map_err(error_chain)?;
    if !response.status().is_success() {
        return Err(format!("the response status is {}", response.status()));
    }
    let mut json = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(error_chain)? {
        json.extend_from_slice(&chunk);
        if json.len() > MAX_BYTES {
            return Err(format!("the response has more than {MAX_BYTES} bytes"));
        }
    }
    KeySet::parse(&json).map_err(|error| error.to_string())
}

/// Formats the error without its URL, which may contain a password.
fn error_chain(error: reqwest::Error) -> String {
    let error: &dyn std::error::Error = &error.without_url();
    let error_chain = std::iter::successors(Some(error), |&error| error.source());
    error_chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
