//! Parses manifests into Kubernetes objects.

use std::fmt;
use std::path::Path;

use kube::Resource;
use kube::core::ApiResource;
use serde_json::Value as Json;

use crate::objects::objects;
use crate::yaml::{DeserializeError, Node, SyntaxError, documents, from_node};

#[derive(Debug)]
pub(super) struct Document {
    /// Start of the document, as `file:line`.
    pub(super) location: String,
    pub(super) kind: String,
    pub(super) name: String,
    pub(super) namespace: Option<String>,
    /// The API resource, or `None` if the kind is not Vltava's.
    pub(super) resource: Option<ApiResource>,
    pub(super) json: Json,
}

impl fmt::Display for Document {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.kind, self.name)
    }
}

/// An invalid document. The first field is its location, as `file:line`.
#[derive(Debug, thiserror::Error)]
pub(super) enum DocumentError {
    #[error("{0}: {1}")]
    Syntax(String, SyntaxError),
    #[error("{0}: {1}")]
    Deserialize(String, DeserializeError),
    #[error("{0}: '{1}' is missing; every object has one")]
    MissingField(String, &'static str),
    #[error(
        "{0}: there is no {1} of {2}; the kinds of {version} are in docs/reference/crds.md",
        version = crds::API_VERSION
    )]
    UnknownKind(String, String, String),
}

/// Parses each document independently.
pub(super) fn read(path: &Path, text: &str) -> Vec<Result<Document, DocumentError>> {
    let mut all = Vec::new();
    for document in documents(text) {
        let location = |line: u32| format!("{}:{line}", path.display());
        match document {
            Err(error) => all.push(Err(DocumentError::Syntax(location(error.at.line), error))),
            Ok(document) => {
                let objects = objects(document.root);
                all.extend(objects.iter().map(|root| object(root, location(root.at.line))));
            }
        }
    }
    all
}

fn object(root: &Node, location: String) -> Result<Document, DocumentError> {
    let text = |key: &str| root.get(key).and_then(Node::as_str);
    let meta = |key: &str| root.get("metadata")?.get(key).and_then(Node::as_str);
    let missing = |key| DocumentError::MissingField(location.clone(), key);
    let kind = text("kind").ok_or_else(|| missing("kind"))?.to_owned();
    let api_version = text("apiVersion").ok_or_else(|| missing("apiVersion"))?;
    let name = meta("name").ok_or_else(|| missing("metadata.name"))?.to_owned();
    let is_vltava = api_version.split('/').next() == Some(crds::GROUP);
    let resource = if is_vltava { resource(&kind) } else { None };
    if is_vltava && (resource.is_none() || api_version != crds::API_VERSION) {
        return Err(DocumentError::UnknownKind(location, kind, api_version.to_owned()));
    }
    let namespace = meta("namespace").map(str::to_owned);
    let json =
        from_node(root).map_err(|error| DocumentError::Deserialize(location.clone(), error))?;
    Ok(Document { location, kind, name, namespace, resource, json })
}

fn resource(kind: &str) -> Option<ApiResource> {
    fn api_resource<K: Resource<DynamicType = ()>>() -> ApiResource {
        ApiResource::erase::<K>(&())
    }
    let all = [
        api_resource::<crds::cluster::resource::Cluster>(),
        api_resource::<crds::Topic>(),
        api_resource::<crds::user::resource::User>(),
        api_resource::<crds::connect::resource::Connect>(),
        api_resource::<crds::connector::resource::Connector>(),
        api_resource::<crds::streams_app::resource::StreamsApp>(),
        api_resource::<crds::Rebalance>(),
        api_resource::<crds::SchemaRegistry>(),
        api_resource::<crds::Schema>(),
        api_resource::<crds::RemoteCluster>(),
        api_resource::<crds::Backup>(),
        api_resource::<crds::ScheduledBackup>(),
        api_resource::<crds::Restore>(),
    ];
    all.into_iter().find(|resource| resource.kind == kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plan_supports_every_vltava_kind() {
        for definition in crds::all() {
            let names = definition.spec.names;
            let resource = resource(&names.kind).expect("a resource");
            assert_eq!(resource.plural, names.plural);
        }
    }

    #[test]
    fn parses_documents_independently() {
        let text = "apiVersion: vltava.dev/v1alpha1\nkind: Cluster\nmetadata: {name: a, namespace: shop}\nspec: {}\n---\n\
                    kind: Topic\n---\napiVersion: v1\nkind: Secret\nmetadata: {name: s}\n---\n\
                    apiVersion: vltava.dev/v2\nkind: Cluster\nmetadata: {name: b}\n";
        let read = read(Path::new("x.yaml"), text);
        let cluster = read[0].as_ref().expect("a Cluster");
        assert_eq!(
            (cluster.to_string().as_str(), cluster.namespace.as_deref()),
            ("Cluster/a", Some("shop"))
        );
        assert_eq!(cluster.json["metadata"]["name"], "a");
        assert_eq!(
            read[1].as_ref().unwrap_err().to_string(),
            "x.yaml:6: 'apiVersion' is missing; every object has one"
        );
        assert!(read[2].as_ref().expect("a Secret").resource.is_none());
        assert!(read[3].as_ref().unwrap_err().to_string().contains("no Cluster of vltava.dev/v2"));
    }
}
