//! Confines the files of connectors created over REST to the worker's file directory.
//!
//! The check is lexical. Symlinks in the directory may point anywhere.

use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use super::{Herder, HerderError};
use crate::api::config::{Config, ConfigProblem};
use crate::definitions::connector::CONNECTOR_CLASS;
use crate::plugins::Plugins;

/// All known paths of the worker's file directory.
#[derive(Clone, Debug)]
pub(crate) struct FilesDir(Arc<[PathBuf]>);

impl FilesDir {
    pub(crate) fn new(dir: &Path) -> FilesDir {
        let names = [std::path::absolute(dir).ok(), dir.canonicalize().ok()];
        FilesDir(names.into_iter().flatten().collect())
    }

    fn contains(&self, path: &str) -> bool {
        // A reference's value could change after the check.
        if crate::providers::has_reference(path) {
            return false;
        }
        let path = Path::new(path);
        let has_parent_component = path.components().any(|part| part == Component::ParentDir);
        !has_parent_component
            && (path.is_relative() || self.0.iter().any(|dir| path.starts_with(dir)))
    }

    /// Reports keys that name files outside the directory.
    pub(crate) fn problems(&self, plugins: &Plugins, config: &Config) -> Vec<ConfigProblem> {
        let outside = files(plugins, config).into_iter().filter(|(_, path)| !self.contains(path));
        outside
            .map(|(key, path)| ConfigProblem {
                key: key.to_owned(),
                message: format!(
                    "Invalid value {path} for configuration {key}: it is outside the worker's \
                     files directory; use a file in it, or set files.outside.allowed=true on the \
                     worker"
                ),
            })
            .collect()
    }
}

impl Herder {
    /// Rejects task configs with files that are neither in the directory nor in the connector's
    /// config.
    pub(crate) async fn check_task_files(
        &self,
        name: &str,
        tasks: &[Config],
    ) -> Result<(), HerderError> {
        let Some(dir) = &self.files else { return Ok(()) };
        self.started()?.catch_up().await?;
        let connector = self.entry(name)?.config;
        for task in tasks {
            let mut task_overrides = task.clone();
            task_overrides.retain(|key, value| connector.get(key) != Some(value));
            let class = connector.get(CONNECTOR_CLASS).cloned().unwrap_or_default();
            task_overrides.insert(CONNECTOR_CLASS.to_owned(), class);
            let problems = dir.problems(&self.plugins, &task_overrides);
            if !problems.is_empty() {
                return Err(HerderError::InvalidConfig(problems));
            }
        }
        Ok(())
    }
}

pub(crate) fn files<'a>(plugins: &Plugins, config: &'a Config) -> Vec<(&'static str, &'a str)> {
    let class = config.get(CONNECTOR_CLASS).map_or_default(|class| class.trim());
    let Some((_, connector)) = plugins.connector(class) else { return Vec::new() };
    let keys = connector.connector().file_keys().iter();
    keys.filter_map(|key| Some((*key, config.get(*key)?.trim()))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_only_paths_inside_directory() {
        let dir = tempfile::tempdir().unwrap();
        let real = dir.path().join("real");
        let link = dir.path().join("link");
        std::fs::create_dir(&real).unwrap();
        std::os::unix::fs::symlink(&real, &link).unwrap();
        let files = FilesDir::new(&link);
        let check = |path: &str| {
            let config = [("connector.class", "FileStreamSink"), ("file", path)];
            let config = config.map(|(k, v)| (k.to_owned(), v.to_owned())).into();
            files.problems(&Plugins::builtin(), &config).is_empty()
        };
        for inside in ["a.txt", "a/b.txt", "./a.txt", "a..txt"] {
            assert!(check(inside), "{inside}");
        }
        for base_dir in [&real, &link] {
            assert!(check(&base_dir.join("a.txt").display().to_string()));
            let sibling = format!("{}2/a.txt", base_dir.display());
            assert!(!check(&sibling), "{sibling}");
        }
        for outside in ["../a.txt", "a/../../b.txt", "/etc/passwd", " /etc/passwd", "${env:FILE}"] {
            assert!(!check(outside), "{outside}");
        }
    }
}
