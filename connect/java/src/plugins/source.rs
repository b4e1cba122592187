//! The address and the checksum of a plugin.

use reqwest::Url;
use ring::digest::{Algorithm, SHA256, SHA512};
use serde::Deserialize;

use crate::error::PluginError::{self, Invalid};

/// An entry of a Connect's `spec.plugins`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plugin {
    pub(crate) name: String,
    url: Option<String>,
    maven: Option<String>,
    repository: Option<String>,
    pub(crate) image: Option<String>,
    sha256: Option<String>,
    sha512: Option<String>,
}

pub(super) enum Source {
    File(Artifact),
    Image,
}

/// A file to download.
pub(super) struct Artifact {
    pub(super) url: Url,
    pub(super) algorithm: &'static Algorithm,
    pub(super) algorithm_name: &'static str,
    /// In lower-case hexadecimal.
    pub(super) checksum: String,
}

impl Artifact {
    /// Returns the address without user information and query, which may be credentials.
    pub(super) fn public_url(&self) -> String {
        format!("{}{}", self.url.origin().ascii_serialization(), self.url.path())
    }
}

impl Plugin {
    /// Validates the entry, whose name and checksum become file names.
    pub(super) fn source(&self) -> Result<Source, PluginError> {
        if self.name.is_empty() || !self.name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
        {
            return Err(Invalid("use only letters, digits and '-' in its name"));
        }
        let url = match (&self.url, &self.maven, &self.image) {
            (Some(url), None, None) => parse_url(url)?,
            (None, Some(coordinate), None) => {
                let repository = self.repository.as_deref();
                maven_url(
                    repository.ok_or(Invalid("maven needs the address of a repository"))?,
                    coordinate,
                )?
            }
            (None, None, Some(_)) => return Ok(Source::Image),
            _ => return Err(Invalid("set exactly one of url, maven and image")),
        };
        let (algorithm, algorithm_name, checksum) = match (&self.sha256, &self.sha512) {
            (Some(checksum), None) => (&SHA256, "sha256", checksum),
            (None, Some(checksum)) => (&SHA512, "sha512", checksum),
            _ => return Err(Invalid("set exactly one of sha256 and sha512")),
        };
        if !hex::decode(checksum).is_ok_and(|bytes| bytes.len() == algorithm.output_len()) {
            return Err(Invalid("write sha256 as 64 hexadecimal digits, or sha512 as 128"));
        }
        let checksum = checksum.to_ascii_lowercase();
        Ok(Source::File(Artifact { url, algorithm, algorithm_name, checksum }))
    }
}

fn parse_url(text: &str) -> Result<Url, PluginError> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or(Invalid("use an HTTP or HTTPS address"))
}

pub(super) fn maven_url(repository: &str, coordinate: &str) -> Result<Url, PluginError> {
    let parts: Vec<&str> = coordinate.split(':').collect();
    let file = match parts[..] {
        [_, artifact, version] => format!("{artifact}-{version}.jar"),
        [_, artifact, version, extension] => format!("{artifact}-{version}.{extension}"),
        [_, artifact, version, extension, classifier] => {
            format!("{artifact}-{version}-{classifier}.{extension}")
        }
        _ => return Err(Invalid("write maven as GROUP:ARTIFACT:VERSION[:TYPE[:CLASSIFIER]]")),
    };
    let mut url = parse_url(repository)?;
    if let Ok(mut path) = url.path_segments_mut() {
        path.pop_if_empty().extend(parts[0].split('.')).extend(&parts[1..3]).push(&file);
    }
    Ok(url)
}
