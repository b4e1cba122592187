//! Reads the output of `run.sh scan`: the table of Kafka's `connect-plugin-path list`, and its log.
//!
//! A plugin passes if it has a class that loads, and no connector that fails to. Other classes may
//! fail, because plugins often include transformations with optional dependencies.

use std::fs;
use std::path::Path;

use crate::error::{Error, PluginError, java_cause};
use crate::work_dir::WorkDir;

/// The start of the summary after the table.
const SUMMARY: &str = "Total plugins:";
/// Parts of Kafka's errors for a connector's helper and base classes.
const NOT_A_PLUGIN: [&str; 2] = ["must have a no-args constructor", "constructor must be public"];

struct Row<'a> {
    class: &'a str,
    is_connector: bool,
    is_loadable: bool,
    location: &'a Path,
}

impl<'a> Row<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let cells: Vec<&str> = line.split('\t').collect();
        let [class, _, _, _, kind, loadable, _, location] = cells[..] else { return None };
        Some(Self {
            class,
            is_connector: matches!(kind, "source" | "sink"),
            is_loadable: loadable.parse().ok()?,
            location: Path::new(location),
        })
    }
}

/// Returns the classes that `run.sh scan` loaded from the plugins.
///
/// # Errors
/// If the scan did not finish, or a plugin does not load.
pub fn check(work: &WorkDir) -> Result<Vec<String>, Error> {
    let path = work.path().join("scan.txt");
    let output = fs::read(&path).map_err(Error::at(&path))?;
    let output = String::from_utf8_lossy(&output);
    if !output.lines().any(|line| line.starts_with(SUMMARY)) {
        let reason = java_cause(&output).or(output.trim().lines().next_back());
        return Err(Error::Scan(reason.unwrap_or("Java exited without a message").to_owned()));
    }
    let plugin_path = work.plugins();
    let mut classes = Vec::new();
    for entry in fs::read_dir(&plugin_path).map_err(Error::at(&plugin_path))? {
        let entry = entry.map_err(Error::at(&plugin_path))?;
        let loaded = loaded_classes(&output, &entry.path());
        classes.extend(loaded.map_err(|error| error.of(&entry.file_name().to_string_lossy()))?);
    }
    classes.sort();
    Ok(classes)
}

/// Fails if Kafka's log reports that a connector in `dir` does not load. The table omits such a
/// connector unless it has a service manifest.
pub(crate) fn check_log(log: &str, dir: &Path) -> Result<(), PluginError> {
    for kind in ["SinkConnector", "SourceConnector"] {
        let marker = format!("Failed to discover {kind} in {}", dir.display());
        for (at, _) in log.match_indices(&marker) {
            // The scanner of service manifests logs no colon. Any other character continues the path.
            let Some(entry) = log[at + marker.len()..].strip_prefix([':', ' ']) else { continue };
            let summary = entry.lines().next().unwrap_or_default().trim();
            if !NOT_A_PLUGIN.iter().any(|text| summary.contains(text)) {
                return Err(PluginError::NotLoadable(
                    java_cause(entry).unwrap_or(summary).to_owned(),
                ));
            }
        }
    }
    Ok(())
}

fn loaded_classes(output: &str, dir: &Path) -> Result<Vec<String>, PluginError> {
    check_log(output, dir)?;
    let rows = output.lines().filter_map(Row::parse).filter(|row| row.location == dir);
    let (loaded, failed): (Vec<_>, Vec<_>) = rows.partition(|row| row.is_loadable);
    let failed = failed.iter().find(|row| row.is_connector || loaded.is_empty());
    if failed.is_none() && !loaded.is_empty() {
        return Ok(loaded.iter().map(|row| row.class.to_owned()).collect());
    }
    let errors = [':', ' '].map(|end| output.find(&format!(" in {}{end}", dir.display())));
    let cause = errors.into_iter().flatten().min().and_then(|at| java_cause(&output[at..]));
    let reason = cause.or(failed.map(|row| row.class));
    Err(reason.map_or(PluginError::Empty, |reason| PluginError::NotLoadable(reason.to_owned())))
}
