//! The index template that a data stream needs before it can be created.

use reqwest::Method;
use serde_json::{Value as Json, json};

use crate::bulk::Response;
use crate::http::{RequestError, SearchClient};
use crate::indexes::error_for_status;
use crate::settings::{TIMESTAMP, Template};

/// Matches Aiven's connector, and outranks the servers' built-in templates.
const PRIORITY: u32 = 200;
/// Metadata marker of the templates that the connector may change.
const CREATOR: &str = "vltava";

/// Servers can return other fields, but reject them as input.
const WRITABLE: [&str; 10] = [
    "index_patterns",
    "template",
    "composed_of",
    "priority",
    "version",
    "_meta",
    "data_stream",
    "allow_auto_create",
    "ignore_missing_component_templates",
    "deprecated",
];

/// Creates the template, or extends one that the connector created. Others are left unchanged.
///
/// If two tasks race, one can fail to create its stream and retries.
pub(crate) async fn prepare(
    servers: &SearchClient,
    template: &Template,
    stream: &str,
) -> Result<(), RequestError> {
    let default_name = format!("{stream}-connector-data-stream-template");
    let path = ["_index_template", template.name.as_ref().unwrap_or(&default_name)];
    let body = match servers.request(Method::GET, &path, None).await? {
        Response { status: 404, .. } => Some(new(template, stream)),
        response => add_index_pattern(&error_for_status(response)?.body, stream),
    };
    let Some(body) = body else { return Ok(()) };
    error_for_status(servers.request(Method::PUT, &path, Some(&body)).await?).map(drop)
}

fn new(template: &Template, stream: &str) -> Json {
    // Only OpenSearch lets a template name the field.
    let data_stream = match template.timestamp_field.as_str() {
        TIMESTAMP => json!({}),
        name => json!({ "timestamp_field": { "name": name } }),
    };
    json!({ "index_patterns": [stream], "priority": PRIORITY, "data_stream": data_stream, "_meta": { "created_by": CREATOR } })
}

/// Returns `None` if the template must not change.
fn add_index_pattern(response: &[u8], stream: &str) -> Option<Json> {
    let mut response: Json = serde_json::from_slice(response).ok()?;
    let mut template = response.pointer_mut("/index_templates/0/index_template")?.take();
    let is_managed = template["_meta"]["created_by"] == CREATOR;
    let patterns = template.get_mut("index_patterns")?.as_array_mut()?;
    if !is_managed || patterns.iter().any(|pattern| pattern == stream) {
        return None;
    }
    patterns.push(stream.into());
    template.as_object_mut()?.retain(|name, _| WRITABLE.contains(&name.as_str()));
    Some(template)
}
