//! Alters the configs of several topics, atomically per topic.

use client::{AlterOptions, ConfigResourceType};
use serde::Deserialize;
use serde_json::json;

use super::Change;
use crate::error::RestError;
use crate::http::{HandlerResult, JsonBody, Lenient, no_content, respond};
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

pub(in crate::v3) async fn alter_topics(
    cluster: Cluster,
    JsonBody(body): JsonBody<Batch>,
) -> HandlerResult {
    let mut topics = Vec::new();
    for topic in body.data {
        let ops = topic.configs.into_iter().map(Change::into_op).collect::<Result<_, _>>()?;
        topics.push((topic.topic_name, ops));
    }
    let options =
        AlterOptions::default().validate_only(body.validate_only.is_some_and(|flag| flag.0));
    let mut failures = Vec::new();
    for (name, result) in
        cluster.admin().alter_configs(ConfigResourceType::Topic, topics, options).await?
    {
        if let Err(error) = result {
            let mut failure = RestError::from(error).body();
            failure["topic_name"] = name.into();
            failures.push(failure);
        }
    }
    if failures.is_empty() {
        return no_content();
    }
    Ok(respond(207, json!({ "failures": failures }).to_string()))
}
