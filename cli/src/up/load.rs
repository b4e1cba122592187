//! Parses manifests. Each document is parsed separately, so an error does not affect others.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crds::cluster::resource::ClusterSpec;
use crds::connect::resource::ConnectSpec;
use crds::connector::resource::ConnectorSpec;
use crds::streams_app::resource::StreamsAppSpec;
use crds::user::resource::UserSpec;
use crds::{SchemaRegistrySpec, TopicSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};

use super::archive::declared::LoadedArchive;
use super::files::Content;
use super::object::{Declared, Kind, Location, ObjectKey, Origin, ValidationError};
use super::rules;
use crate::objects::objects;
use crate::yaml::{Node, Position, documents, from_node, nearest};

/// Parsed contents of all files.
#[derive(Debug, Default)]
pub(crate) struct Loaded {
    pub(crate) clusters: Vec<Declared<ClusterSpec>>,
    pub(crate) users: Vec<Declared<UserSpec>>,
    pub(crate) topics: Vec<Declared<TopicSpec>>,
    pub(crate) registries: Vec<Declared<SchemaRegistrySpec>>,
    pub(crate) connects: Vec<Declared<ConnectSpec>>,
    pub(crate) connectors: Vec<Declared<ConnectorSpec>>,
    pub(crate) apps: Vec<Declared<StreamsAppSpec>>,
    pub(crate) archive: LoadedArchive,
    /// Invalid documents, with the object key if known.
    pub(crate) rejected: Vec<(Option<ObjectKey>, ValidationError)>,
    /// Absolute paths of partly unreadable files, whose objects may still be wanted.
    pub(crate) unreadable: BTreeSet<PathBuf>,
    /// Absolute path of each object's file.
    pub(crate) files: BTreeMap<ObjectKey, PathBuf>,
    /// One note per ignored non-Vltava object.
    pub(crate) notes: Vec<String>,
}

pub(crate) fn load(contents: &BTreeMap<PathBuf, Content>) -> Loaded {
    let mut loaded = Loaded::default();
    for (path, content) in contents {
        let file: Arc<Path> = path.as_path().into();
        match content {
            Ok(text) => loaded.add_file(&file, text),
            Err(error) => {
                let location = Location { file: Arc::clone(&file), at: Position::START };
                loaded.rejected.push((
                    None,
                    ValidationError::new(
                        location,
                        format!("{error}; correct the file or the -f path"),
                    ),
                ));
                loaded.unreadable.insert(absolute(path));
            }
        }
    }
    loaded
}

/// The keys of an archive and of a recovery, in YAML and in JSON.
const ARCHIVE_KEYS: [&str; 4] = ["archive:", "\"archive\"", "recovery:", "\"recovery\""];

impl Loaded {
    fn add_file(&mut self, file: &Arc<Path>, text: &str) {
        // The text is searched, because the Cluster may have a syntax error or a misspelled key.
        let mut lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
        self.archive.may_be_declared |=
            lines.any(|line| ARCHIVE_KEYS.iter().any(|key| line.contains(key)));
        for document in documents(text) {
            match document {
                Ok(document) => {
                    for root in objects(document.root) {
                        self.add_object(Origin { file: Arc::clone(file), root: Arc::new(root) });
                    }
                }
                Err(error) => {
                    let location = Location { file: Arc::clone(file), at: error.at };
                    self.rejected.push((None, ValidationError::new(location, error.to_string())));
                    self.unreadable.insert(absolute(file));
                }
            }
        }
    }

    fn add_object(&mut self, origin: Origin) {
        let file = Arc::clone(&origin.file);
        if let Err((key, error)) = self.read_object(origin) {
            if key.is_none() {
                self.unreadable.insert(absolute(&file));
            }
            self.rejected.push((key, error));
        }
    }

    fn read_object(&mut self, origin: Origin) -> Result<(), (Option<ObjectKey>, ValidationError)> {
        let unidentified = |error: ValidationError| (None, error);
        let Some(kind) = self.kind(&origin).map_err(unidentified)? else { return Ok(()) };
        let name = name(&origin).map_err(unidentified)?;
        let key = ObjectKey::new(kind, name.clone());
        self.files.insert(key.clone(), absolute(&origin.file));
        let result = match kind {
            Kind::Cluster => {
                let spec = origin.root.get("spec");
                self.archive.may_be_declared |= spec.and_then(|it| it.get("bootstrap")).is_some();
                read(kind, &origin).map(|spec| self.clusters.push(declared(name, origin, spec)))
            }
            Kind::User => {
                read(kind, &origin).map(|spec| self.users.push(declared(name, origin, spec)))
            }
            Kind::Topic => {
                read(kind, &origin).map(|spec| self.topics.push(declared(name, origin, spec)))
            }
            Kind::SchemaRegistry => {
                read(kind, &origin).map(|spec| self.registries.push(declared(name, origin, spec)))
            }
            Kind::Connect => {
                read(kind, &origin).map(|spec| self.connects.push(declared(name, origin, spec)))
            }
            Kind::Connector => {
                read(kind, &origin).map(|spec| self.connectors.push(declared(name, origin, spec)))
            }
            Kind::StreamsApp => {
                read(kind, &origin).map(|spec| self.apps.push(declared(name, origin, spec)))
            }
            Kind::Backup => read(kind, &origin)
                .map(|spec| self.archive.backups.push(declared(name, origin, spec))),
            Kind::ScheduledBackup => read(kind, &origin)
                .map(|spec| self.archive.schedules.push(declared(name, origin, spec))),
            Kind::Restore => read(kind, &origin)
                .map(|spec| self.archive.restores.push(declared(name, origin, spec))),
        };
        result.map_err(|error| (Some(key), error))
    }

    /// Returns the document's kind. Adds a note and returns `None` for a non-Vltava object.
    fn kind(&mut self, origin: &Origin) -> Result<Option<Kind>, ValidationError> {
        let text = |key: &str| origin.root.get(key).and_then(Node::as_str);
        let Some(kind_name) = text("kind") else {
            return Err(ValidationError::new(
                origin.at(&["kind"]),
                format!("'kind' is missing; write one of: {}", kinds()),
            ));
        };
        let Some(api_version) = text("apiVersion") else {
            let message =
                format!("'apiVersion' is missing; write apiVersion: {}", crds::API_VERSION);
            return Err(ValidationError::new(origin.at(&["apiVersion"]), message));
        };
        match (Kind::parse(kind_name), api_version == crds::API_VERSION) {
            (Some(kind), true) => Ok(Some(kind)),
            (Some(_), false) => {
                let message =
                    format!("unknown apiVersion '{api_version}'; write {}", crds::API_VERSION);
                Err(ValidationError::new(origin.at(&["apiVersion"]), message))
            }
            (None, _) if api_version.split('/').next() == Some(crds::GROUP) => {
                let message = match nearest(kind_name, Kind::ALL.map(Kind::name)) {
                    Some(suggestion) => {
                        format!("unknown kind '{kind_name}'; did you mean '{suggestion}'?")
                    }
                    None => format!("unknown kind '{kind_name}'; use one of: {}", kinds()),
                };
                Err(ValidationError::new(origin.at(&["kind"]), message))
            }
            (None, _) => {
                let location = origin.at(&["kind"]);
                self.notes.push(format!(
                    "{location}: {kind_name} ({api_version}) is left to Kubernetes; vltava up ignores it"
                ));
                Ok(None)
            }
        }
    }
}

fn kinds() -> String {
    Kind::ALL.map(Kind::name).join(", ")
}

fn name(origin: &Origin) -> Result<String, ValidationError> {
    let found = origin.root.get("metadata").and_then(|metadata| metadata.get("name"));
    match found.and_then(Node::as_str) {
        Some(name) if is_kubernetes_name(name) => Ok(name.to_owned()),
        Some(name) => Err(ValidationError::new(
            origin.at(&["metadata", "name"]),
            format!(
                "'{name}' is not a valid name; use lower-case letters, digits, '-' and '.', at \
                 most 253, beginning and ending with a letter or digit"
            ),
        )),
        None => Err(ValidationError::new(
            origin.at(&["metadata", "name"]),
            "'metadata.name' is missing; give the object a name (as text)",
        )),
    }
}

/// Returns whether `name` is an RFC 1123 subdomain, as the API server requires.
fn is_kubernetes_name(name: &str) -> bool {
    let is_alphanumeric =
        |c: Option<char>| c.is_some_and(|c| c.is_ascii_lowercase() || c.is_ascii_digit());
    name.len() <= 253
        && name.split('.').all(|label| {
            is_alphanumeric(label.chars().next()) && is_alphanumeric(label.chars().last())
        })
        && name
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '.'))
}

/// A Kubernetes object, including server-populated fields.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
#[allow(dead_code)] // Deserialized only for validation. Everything but the spec is already known.
struct Envelope<S> {
    api_version: String,
    kind: String,
    metadata: ObjectMeta,
    spec: S,
    #[serde(default)]
    status: Option<IgnoredAny>,
}

fn read<S: DeserializeOwned>(kind: Kind, origin: &Origin) -> Result<S, ValidationError> {
    let object: Envelope<S> = from_node(&origin.root).map_err(|error| {
        let at = error.at.unwrap_or(origin.root.at);
        ValidationError::new(Location { file: Arc::clone(&origin.file), at }, error.message)
    })?;
    rules::check(kind, origin)?;
    Ok(object.spec)
}

/// Returns an absolute path, so that persisted paths do not depend on the working directory.
pub(crate) fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf())
}

fn declared<S>(name: String, origin: Origin, spec: S) -> Declared<S> {
    Declared { name, origin, spec }
}
