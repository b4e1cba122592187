//! [`JwksLocation`]: the file or web address of an identity provider's keys.

use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use reqwest::Url;
use security::sasl::oauth::{KeySet, KeySetError};
use transport::{Properties, SettingsError};

const MAX_BYTES: usize = 1 << 20;
/// Timeout for fetching keys, and for a login that waits for them.
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

/// Failure to locate or load the keys.
#[derive(Debug, thiserror::Error)]
pub(super) enum JwksError {
    #[error(transparent)]
    Url(<Url as FromStr>::Err),
    #[error("it is not a valid file path")]
    FilePath,
    #[error("it must start with https:, http: or file:")]
    Scheme,
    #[error(transparent)]
    Tls(#[from] SettingsError),
    #[error(transparent)]
    Task(#[from] tokio::task::JoinError),
    #[error("{}: {}", .0.display(), .1)]
    Read(PathBuf, std::io::Error),
    #[error("{}: {}", .0.display(), .1)]
    MalformedFile(PathBuf, KeySetError),
    #[error("{}", error_chain(.0))]
    Http(reqwest::Error),
    #[error("the response status is {0}")]
    Status(reqwest::StatusCode),
    #[error("the response has more than {MAX_BYTES} bytes")]
    TooLarge,
    #[error(transparent)]
    MalformedResponse(#[from] KeySetError),
}

impl From<reqwest::Error> for JwksError {
    /// Removes the URL, which may contain a password.
    fn from(error: reqwest::Error) -> Self {
        Self::Http(error.without_url())
    }
}

#[derive(Debug)]
pub(super) enum JwksLocation {
    File(PathBuf),
    Http(reqwest::Client, Url),
}

impl JwksLocation {
    pub(super) fn parse(url: &str, options: &Properties) -> Result<Self, JwksError> {
        let url = Url::parse(url).map_err(JwksError::Url)?;
        match url.scheme() {
            "file" => url.to_file_path().map(Self::File).map_err(|()| JwksError::FilePath),
            "http" | "https" => {
                let client = transport::http::client(options)?;
                // A redirection could lead from https to http.
                let client = client.timeout(TIMEOUT).redirect(reqwest::redirect::Policy::none());
                Ok(Self::Http(client.build()?, url))
            }
            _ => Err(JwksError::Scheme),
        }
    }

    pub(super) async fn load(&self) -> Result<KeySet, JwksError> {
        match self {
            Self::File(path) => {
                let path = path.clone();
                tokio::task::spawn_blocking(move || read(&path)).await?
            }
            Self::Http(client, url) => download(client, url).await,
        }
    }
}

pub(super) fn read(path: &Path) -> Result<KeySet, JwksError> {
    let json = std::fs::read(path).map_err(|error| JwksError::Read(path.to_owned(), error))?;
    KeySet::parse(&json).map_err(|error| JwksError::MalformedFile(path.to_owned(), error))
}

async fn download(client: &reqwest::Client, url: &Url) -> Result<KeySet, JwksError> {
    let mut response = client.get(url.clone()).send().await?;
    if !response.status().is_success() {
        return Err(JwksError::Status(response.status()));
    }
    let mut json = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        json.extend_from_slice(&chunk);
        if json.len() > MAX_BYTES {
            return Err(JwksError::TooLarge);
        }
    }
    Ok(KeySet::parse(&json)?)
}

fn error_chain(error: &dyn std::error::Error) -> String {
    let error_chain = std::iter::successors(Some(error), |&error| error.source());
    error_chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
