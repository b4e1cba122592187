//! `FileConfigProvider` and `DirectoryConfigProvider`: values in the files of the worker's machine.

use std::io::Read;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use client::properties;

use crate::api::config::{Config, ConfigDef, ConfigKey, ConfigType, Importance};
use crate::api::{ConfigProvider, ConfigProviderPlugin, DataError};

const ALLOWED_PATHS: &str = "allowed.paths";

/// Larger than any password or certificate.
const MAX_FILE_BYTES: u64 = 1 << 20;

#[derive(Clone, Copy, Debug)]
pub(super) enum Layout {
    /// `${file:path:key}` is a key of a properties file.
    Properties,
    /// `${dir:path:name}` is the content of a file in a directory.
    Directory,
}

impl ConfigProviderPlugin for Layout {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new().define(ConfigKey::with_default(ALLOWED_PATHS, ConfigType::List, "").doc(
            Importance::High,
            "The files and directories that may be read, as absolute paths. Empty: all.",
        ))
    }

    fn make(&self, config: &Config) -> Result<Arc<dyn ConfigProvider>, DataError> {
        let (parsed, _) = self.config_def().parse(config);
        let allowed: Vec<PathBuf> = parsed.list(ALLOWED_PATHS).iter().map(PathBuf::from).collect();
        if let Some(path) = allowed.iter().find(|path| !path.is_absolute() || !path.exists()) {
            return Err(DataError::new(format!(
                "{ALLOWED_PATHS}: {path:?} is not absolute or does not exist"
            )));
        }
        Ok(Arc::new(Files { layout: *self, allowed }))
    }
}

#[derive(Debug)]
struct Files {
    layout: Layout,
    allowed: Vec<PathBuf>,
}

impl ConfigProvider for Files {
    fn get(&self, path: &str, key: &str) -> Result<Option<String>, DataError> {
        if path.is_empty() {
            return Err(DataError::new("it needs a path and a key, separated by a colon"));
        }
        match self.layout {
            Layout::Properties => {
                let pairs = properties::parse(self.read(Path::new(path))?);
                Ok(pairs.map_err(|error| DataError::new(error.to_string()))?.remove(key))
            }
            Layout::Directory if Path::new(key).file_name() != Some(key.as_ref()) => {
                Err(DataError::new("the key must be the name of a file, without a directory"))
            }
            Layout::Directory => String::from_utf8(self.read(&Path::new(path).join(key))?)
                .map(Some)
                .map_err(|_| DataError::new("the file is not UTF-8 text")),
        }
    }
}

impl Files {
    fn read(&self, path: &Path) -> Result<Vec<u8>, DataError> {
        let read_error =
            |error: std::io::Error| DataError::new(format!("cannot read the file: {error}"));
        let real = self.real_path(path).map_err(read_error)?;
        let real = real.ok_or_else(|| {
            DataError::new(format!("the file is outside the worker's {ALLOWED_PATHS}"))
        })?;
        // Opening a pipe would block until it has a writer.
        if !real.is_file() {
            return Err(DataError::new("it is not a regular file"));
        }
        let mut content = Vec::new();
        let file = std::fs::File::open(real).map_err(read_error)?;
        if file.take(MAX_FILE_BYTES + 1).read_to_end(&mut content).map_err(read_error)? as u64
            > MAX_FILE_BYTES
        {
            return Err(DataError::new(format!("the file has more than {MAX_FILE_BYTES} bytes")));
        }
        Ok(content)
    }

    /// Canonicalizes a path. Returns `None` if it is not allowed, whether or not it exists.
    fn real_path(&self, path: &Path) -> std::io::Result<Option<PathBuf>> {
        if self.allowed.is_empty() {
            return path.canonicalize().map(Some);
        }
        let has_parent_component = path.components().any(|part| part == Component::ParentDir);
        if has_parent_component || !self.allowed.iter().any(|allowed| path.starts_with(allowed)) {
            return Ok(None);
        }
        let real = path.canonicalize()?;
        // Resolve each time, since Kubernetes updates Secret files by swapping symlinks.
        let mut allowed = self.allowed.iter().filter_map(|allowed| allowed.canonicalize().ok());
        Ok(allowed.any(|allowed| real.starts_with(allowed)).then_some(real))
    }
}
