//! Rejects a file sink that appends to an input of the same pipeline, which would grow indefinitely.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use connect_transforms::java::Regex;
use crds::ConnectorState;
use crds::connector::resource::ConnectorSpec;

use super::desired::Desired;
use super::object::{Declared, Kind, ObjectKey};
use super::reconcile::connector;
use super::reconcile::file::{self, FileRole};

impl Desired {
    /// Rejects every running sink whose file is the source of its topics.
    pub(super) fn reject_file_loops(&mut self) {
        let mut errors = Vec::new();
        for sink in self.connectors.values() {
            let Some(path) = file::path_for(sink, FileRole::Sink) else { continue };
            let source = self.connectors.values().find(|source| {
                file::running_source_path(source).is_some_and(|it| resolve(&it) == resolve(&path))
                    && reads_any(sink, &self.downstream(connector::outputs(source)))
            });
            if let Some(source) = source
                && sink.spec.state == ConnectorState::Running
            {
                let message = format!(
                    "Connector/{} reads this file, so the results would become input again; write \
                     another file",
                    source.name
                );
                errors.push((sink.name.clone(), sink.reject(&["config", "file"], message)));
            }
        }
        for (name, error) in errors {
            self.connectors.remove(&name);
            self.looping_sinks.insert(name.clone());
            self.reject(ObjectKey::new(Kind::Connector, name), error);
        }
    }

    /// Returns `topics`, and the topics that apps certainly derive from them. An app with several
    /// inputs and several outputs may have independent pipelines.
    fn downstream(&self, topics: Vec<String>) -> BTreeSet<String> {
        let mut reached = BTreeSet::from_iter(topics);
        for _ in 0..self.apps.len() {
            for app in self.apps.values() {
                let inputs = app.input_topics();
                let outputs = app.output_topics();
                let is_one_pipeline = inputs.len() == 1 || outputs.len() == 1;
                if is_one_pipeline && inputs.iter().any(|topic| reached.contains(topic)) {
                    reached.extend(outputs);
                }
            }
        }
        reached
    }
}

fn reads_any(sink: &Declared<ConnectorSpec>, topics: &BTreeSet<String>) -> bool {
    let pattern = sink.spec.config.get("topics.regex").and_then(|text| Regex::new(text).ok());
    let matches = |topic: &String| pattern.as_ref().is_some_and(|it| it.matches(topic) == Ok(true));
    connector::inputs(sink).iter().any(|topic| topics.contains(topic)) || topics.iter().any(matches)
}

/// Follows symbolic links, if the file exists.
fn resolve(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}
