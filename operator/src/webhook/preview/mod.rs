//! Previews edits on apply, `kubectl apply --dry-run=server` and `vltava plan --kubernetes`.
//!
//! The API server sends Cluster spec edits to [`crate::webhook`]. [`edit`] parses them, and
//! [`crate::controllers::cluster::preview`] computes the warnings. Edits are always allowed, even
//! on a timeout (`failurePolicy: Ignore`).

mod edit;

use kube::Client;
use serde_json::Value;

use crate::clients::kafka::KafkaClients;
use crate::config::extensions::BrokerConfigCheck;
use crate::controllers::cluster;
use crate::webhook::Request;

pub(crate) struct Previewer {
    pub(crate) client: Client,
    pub(crate) http: reqwest::Client,
    pub(crate) kafka: KafkaClients,
    pub(crate) default_image: String,
    pub(crate) check_broker_config: Option<BrokerConfigCheck>,
}

impl Previewer {
    pub(crate) async fn handle(&self, request: &Request) -> Value {
        let Some(edit) = edit::edit(request) else { return request.allow(&[]) };
        let clients = (&self.client, &self.http, &self.kafka);
        let preview = cluster::preview(
            clients,
            &self.default_image,
            self.check_broker_config,
            &edit.object,
            &edit.fields,
        );
        let warnings = match preview.await {
            Ok(warnings) => warnings,
            Err(failure) => {
                tracing::warn!(cluster = request.name, %failure, "failed to preview a change");
                vec![format!("cannot preview this change: {}", failure.describe())]
            }
        };
        request.allow(&warnings)
    }
}
