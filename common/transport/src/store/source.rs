//! [`Source`]: where a store is, in a value or in a file.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, Read};

use crate::settings::{Properties, SettingsError, value};

const MAX_FILE_BYTES: u64 = 4 << 20;

#[derive(Clone, Copy)]
pub(crate) struct Source<'a> {
    key: &'static str,
    value: &'a str,
    is_file: bool,
}

impl<'a> Source<'a> {
    /// Returns the configured source among an inline key and file keys.
    pub(super) fn one_of(
        properties: &'a Properties,
        inline: &'static str,
        files: &[&'static str],
    ) -> Result<Option<Self>, SettingsError> {
        let keys = files.iter().copied().chain([inline]);
        let mut configured = keys.filter_map(|key| {
            Some(Self { key, value: value(properties, key)?, is_file: key != inline })
        });
        match (configured.next(), configured.next()) {
            (Some(first), Some(second)) => {
                Err(SettingsError::new(first.key, format!("give either it or {}", second.key)))
            }
            (first, _) => Ok(first),
        }
    }

    pub(super) fn read(&self) -> Result<Vec<u8>, SettingsError> {
        if self.is_file {
            read_limited(self.value).map_err(|error| self.error(error))
        } else {
            Ok(self.value.into())
        }
    }

    /// Creates an error that names the key and file. Hides PEM text mistakenly given as a path.
    pub(crate) fn error(&self, reason: impl Display) -> SettingsError {
        if self.is_file && !self.value.contains(super::pem::BEGIN) {
            SettingsError::new(self.key, format!("{}: {reason}", self.value))
        } else {
            SettingsError::new(self.key, reason)
        }
    }
}

/// Reads a key, certificate or token file, with a size limit.
pub(crate) fn read_limited(path: &str) -> io::Result<Vec<u8>> {
    // A pipe could block indefinitely and cannot be reread.
    if !std::fs::metadata(path)?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    let mut bytes = Vec::new();
    let mut file = File::open(path)?.take(MAX_FILE_BYTES);
    file.read_to_end(&mut bytes)?;
    if file.limit() == 0 { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(bytes) }
}
