//! Configuration files, with errors that report the file and line.

use std::collections::BTreeMap;
use std::fmt;
use std::io::Read;
use std::path::{Path, PathBuf};

use super::{Config, ConfigProblem, properties};

/// Larger than any configuration.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// The keys and values of a file.
#[derive(Clone, Debug)]
pub struct ConfigFile {
    pub config: Config,
    pub(super) path: PathBuf,
    /// One-based line number of each key.
    pub(super) lines: BTreeMap<String, usize>,
}

/// An error loading a configuration file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FileError {
    #[error("cannot read {path}: {error}")]
    Read { path: PathBuf, error: std::io::Error },
    #[error("cannot read {0}: a configuration has at most {MAX_FILE_BYTES} bytes")]
    TooLarge(PathBuf),
    #[error("cannot read {path}: {error}")]
    Properties { path: PathBuf, error: properties::PropertiesError },
    #[error("cannot read {path} as JSON: {error}")]
    Json { path: PathBuf, error: serde_json::Error },
    #[error("{}", .0.iter().map(FileProblem::to_string).collect::<Vec<_>>().join("\n"))]
    Invalid(Vec<FileProblem>),
}

/// A diagnostic for one key of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileProblem {
    path: PathBuf,
    /// None for a key that is missing.
    line: Option<usize>,
    message: String,
}

impl fmt::Display for FileProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = self.line.map_or_default(|line| format!(":{line}"));
        write!(f, "{}{line}: {}", self.path.display(), self.message)
    }
}

impl ConfigFile {
    /// Reads a `.properties` file.
    ///
    /// # Errors
    /// If the file is unreadable, too large, or invalid by Java's rules.
    pub fn read(path: &Path) -> Result<ConfigFile, FileError> {
        ConfigFile::parse(path, content(path)?)
    }

    pub(super) fn parse(path: &Path, content: Vec<u8>) -> Result<ConfigFile, FileError> {
        let entries = properties::entries(content)
            .map_err(|error| FileError::Properties { path: path.to_owned(), error })?;
        Ok(ConfigFile {
            path: path.to_owned(),
            lines: entries.iter().map(|entry| (entry.key.clone(), entry.line)).collect(),
            config: entries.into_iter().map(|entry| (entry.key, entry.value)).collect(),
        })
    }

    /// Attaches line numbers to problems and sorts them by line.
    pub(crate) fn locate(&self, problems: Vec<ConfigProblem>) -> Vec<FileProblem> {
        let locate = |ConfigProblem { key, message }| FileProblem {
            path: self.path.clone(),
            line: self.lines.get(&key).copied(),
            message,
        };
        let mut located: Vec<_> = problems.into_iter().map(locate).collect();
        located.sort_by_key(|problem| problem.line);
        located
    }

    pub(crate) fn error(&self, problems: Vec<ConfigProblem>) -> FileError {
        FileError::Invalid(self.locate(problems))
    }
}

/// Reads a whole file, which may be a pipe.
pub(super) fn content(path: &Path) -> Result<Vec<u8>, FileError> {
    let mut content = Vec::new();
    let length = std::fs::File::open(path)
        .and_then(|file| file.take(MAX_FILE_BYTES + 1).read_to_end(&mut content))
        .map_err(|error| FileError::Read { path: path.to_owned(), error })?;
    if length as u64 > MAX_FILE_BYTES {
        Err(FileError::TooLarge(path.to_owned()))
    } else {
        Ok(content)
    }
}
