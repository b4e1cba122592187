//! Alters the configs of several topics, atomically per topic.

use protocol::messages::IncrementalAlterConfigsRequest;
use protocol::messages::incremental_alter_configs_request::AlterConfigsResource;
use serde::Deserialize;
use serde_json::json;

use super::Change;
use super::owner::Owner;
use crate::error::{Refusal, check};
use crate::http::{Answer, Lenient, Small, no_content, respond};
use crate::v3::resource::Cluster;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Batch {
    data: Vec<Topic>,
    validate_only: Option<Lenient<bool>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Topic {
    topic_name: String,
    configs: Vec<Change>,
}

impl Topic {
    fn encoded(self) -> Result<AlterConfigsResource, Refusal> {
        let (resource_type, resource_name, _) = Owner::Topic(self.topic_name).in_kafka();
        let configs = self.configs.into_iter().map(Change::encoded).collect::<Result<_, _>>()?;
        Ok(AlterConfigsResource { resource_type, resource_name, configs })
    }
}

pub(in crate::v3) async fn alter_topics(cluster: Cluster, Small(given): Small<Batch>) -> Answer {
    let request = IncrementalAlterConfigsRequest {
        resources: given.data.into_iter().map(Topic::encoded).collect::<Result<_, _>>()?,
        validate_only: given.validate_only.is_some_and(|it| it.0),
    };
    let mut failures = Vec::new();
    for result in cluster.admin().request(None, &request).await?.responses {
        if let Err(why) = check(result.error_code, result.error_message.as_ref()) {
            let mut failure = why.body();
            failure["topic_name"] = result.resource_name.as_str().into();
            failures.push(failure);
        }
    }
    if failures.is_empty() {
        return no_content();
    }
    Ok(respond(207, json!({ "failures": failures }).to_string()))
}
