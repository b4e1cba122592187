//! Previews the changes from applying manifests to Kubernetes.
//!
//! Each object goes through a server-side dry run, which applies the API server's validation and
//! returns the operator's warnings about restarts and partition moves. [`document`] reads the
//! files, [`server`] sends the requests and [`compare`] computes the diff.
//!
//! [`plugin`] implements `kubectl vltava`, and [`convert`] translates Strimzi's resources.

mod compare;
pub(crate) mod convert;
mod document;
pub(crate) mod plugin;
mod server;

use std::path::PathBuf;

use anyhow::Context as _;
use kube::{Client, Config};

use crate::up::preview::{Files, Outcome, Report};

/// Compares manifests with the live objects. `namespace` is the default namespace.
///
/// # Errors
/// If a file cannot be read or the API server is unreachable.
pub(crate) async fn preview(
    files: &[PathBuf],
    namespace: Option<String>,
) -> anyhow::Result<Report> {
    let mut contents = Files::new(files.to_vec());
    contents.refresh();
    let config = Config::infer().await.context("cannot find the Kubernetes API")?;
    let client = Client::try_from(config).context("cannot use the Kubernetes API")?;
    let namespace = namespace.unwrap_or_else(|| client.default_namespace().to_owned());
    let mut report = Report::default();
    for (path, content) in contents.contents() {
        let text = content.as_deref().map_err(|error| anyhow::anyhow!("{error}"))?;
        for document in document::read(path, text) {
            match document {
                Ok(document) => {
                    let outcome = outcome(&client, &namespace, &document).await?;
                    report.add(document.to_string(), outcome);
                }
                Err(error) => report.add_unidentified(error.to_string()),
            }
        }
    }
    Ok(report)
}

async fn outcome(
    client: &Client,
    namespace: &str,
    document: &document::Document,
) -> anyhow::Result<Outcome> {
    let Some(resource) = &document.resource else {
        return Ok(Outcome::NotCompared("it is not Vltava's; see kubectl diff".to_owned()));
    };
    let namespace = document.namespace.as_deref().unwrap_or(namespace);
    let location = server::ObjectRef { client, resource, namespace, name: &document.name };
    let live = location.get().await?;
    Ok(match location.dry_run(&document.json, live.as_ref()).await? {
        server::DryRunResult::Rejected(message) => {
            Outcome::Rejected(format!("{}: {message}", document.location))
        }
        server::DryRunResult::Accepted { object, warnings } => {
            compare::outcome(live.as_ref(), &object, warnings)
        }
    })
}
