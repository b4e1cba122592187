//! The directory from which the JVM starts.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use crate::error::Error;

/// The containers of a pod share a group, but may have different users.
const FILE_MODE: u32 = 0o640;

/// A directory with the start script, the links to the plugins, and the worker's credentials.
#[derive(Clone, Debug)]
pub struct WorkDir(PathBuf);

impl WorkDir {
    /// Creates the directory if needed, and writes the start script and the logging configuration.
    ///
    /// # Errors
    /// If the directory is not writable.
    pub fn create(path: &Path) -> Result<Self, Error> {
        fs::create_dir_all(path).map_err(Error::at(path))?;
        let dir = Self::open(path)?;
        dir.write("run.sh", include_str!("run.sh"))?;
        dir.write("log4j2.properties", include_str!("log4j2.properties"))?;
        Ok(dir)
    }

    /// # Errors
    /// If the directory does not exist.
    pub fn open(path: &Path) -> Result<Self, Error> {
        path.canonicalize().map(Self).map_err(Error::at(path))
    }

    /// Returns the path of the start script.
    pub fn script(&self) -> PathBuf {
        self.0.join("run.sh")
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    /// Returns Kafka's `plugin.path`.
    pub(crate) fn plugins(&self) -> PathBuf {
        self.0.join("plugins")
    }

    /// Writes a file, and returns its path.
    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) -> Result<PathBuf, Error> {
        let path = self.0.join(name);
        let file =
            File::options().create(true).write(true).truncate(true).mode(FILE_MODE).open(&path);
        file.and_then(|mut file| file.write_all(content.as_ref())).map_err(Error::at(&path))?;
        Ok(path)
    }
}
