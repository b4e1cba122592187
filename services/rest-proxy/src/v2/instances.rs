//! Creates and deletes consumer instances, and manages their subscriptions.

use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::OwnedMutexGuard;

use super::{Listed, Partitions};
use crate::consumers::{Interest, Name, Reader};
use crate::embedded::Format;
use crate::error::{Code, Refusal};
use crate::http::{Answer, Call, Lenient, Small, no_content, ok, segment};
use crate::settings::offset_reset;

const MAX_NAME_BYTES: usize = 255;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Creation {
    name: Option<Lenient<String>>,
    /// Deprecated alias of `name`.
    id: Option<Lenient<String>>,
    format: Option<String>,
    #[serde(rename = "auto.offset.reset")]
    reset: Option<String>,
    #[serde(rename = "auto.commit.enable", alias = "enable.auto.commit")]
    commits_itself: Option<Lenient<bool>>,
    #[serde(rename = "fetch.min.bytes", alias = "responseMinBytes")]
    min_bytes: Option<Lenient<i32>>,
    #[serde(rename = "consumer.request.timeout.ms", alias = "requestWaitMs")]
    wait_ms: Option<Lenient<i32>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Subscription {
    topics: Option<Listed<String>>,
    topic_pattern: Option<String>,
}

fn name_of(call: &Call, instance: &str) -> Name {
    Name {
        owner: call.user.clone(),
        group: call.name("group").to_owned(),
        instance: instance.to_owned(),
    }
}

/// The caller's instance that the path names.
pub(super) async fn reader(call: &Call) -> Result<OwnedMutexGuard<Reader>, Refusal> {
    call.app.instances.lock(&name_of(call, call.name("instance"))).await
}

pub(super) async fn create(call: Call, Small(given): Small<Creation>) -> Answer {
    let invalid = |why| Code::InvalidConsumerConfig.with(why);
    let format = given.format.as_deref().map_or(Some(Format::Binary), Format::named);
    let format = format.filter(|format| *format != Format::String);
    let format = format
        .ok_or_else(|| invalid("format must be binary, json, avro, jsonschema or protobuf"))?;
    let mut settings = call.app.settings.consumer.clone();
    settings.config.group_id = Some(call.name("group").to_owned());
    if let Some(reset) = given.reset {
        let reset = offset_reset(&reset.trim().to_ascii_lowercase());
        settings.config.auto_offset_reset =
            reset.ok_or_else(|| invalid("auto.offset.reset must be earliest, latest or none"))?;
    }
    if let Some(Lenient(flag)) = given.commits_itself {
        settings.commits_itself = flag;
    }
    if let Some(Lenient(bytes @ 1..)) = given.min_bytes {
        settings.config.fetch_min_bytes = bytes.unsigned_abs();
    }
    if let Some(Lenient(ms @ 0..)) = given.wait_ms {
        settings.wait = Duration::from_millis(ms.unsigned_abs().into());
    }
    let random = || format!("rest-consumer-{:032x}", fastrand::u128(..));
    let instance = given.name.or(given.id).map_or_else(random, |name| name.0);
    // These names cannot be addressed by a URL.
    if matches!(&*instance, "" | "." | "..") || instance.len() > MAX_NAME_BYTES {
        return Err(invalid("name must have 1 to 255 bytes, and not be . or .."));
    }
    let make = || Reader::new(&call.session.client, format, settings);
    call.app.instances.create(name_of(&call, &instance), make)?;
    let (base, group) = (call.base_url(), segment(call.name("group")));
    let uri = format!("{base}/consumers/{group}/instances/{}", segment(&instance));
    ok(json!({ "instance_id": instance, "base_uri": uri }))
}

pub(super) async fn delete(call: Call) -> Answer {
    call.app.instances.delete(&name_of(&call, call.name("instance"))).await?;
    no_content()
}

pub(super) async fn subscription(call: Call) -> Answer {
    ok(json!({ "topics": reader(&call).await?.subscription() }))
}

pub(super) async fn subscribe(call: Call, Small(given): Small<Subscription>) -> Answer {
    let interest = match (given.topics, given.topic_pattern) {
        (Some(topics), None) => Interest::Topics(topics.0),
        (None, Some(pattern)) => Interest::of_pattern(&pattern)?,
        (Some(_), Some(_)) => {
            return Err(Code::IllegalState.with("topics and topic_pattern exclude each other"));
        }
        (None, None) => {
            return Err(Code::Unprocessable.with("the body needs topics or topic_pattern"));
        }
    };
    reader(&call).await?.subscribe(interest).await?;
    no_content()
}

pub(super) async fn unsubscribe(call: Call) -> Answer {
    reader(&call).await?.unsubscribe().await;
    no_content()
}

pub(super) async fn assignments(call: Call) -> Answer {
    let all = reader(&call).await?.consumer.assignment().into_iter();
    let all: Value =
        all.map(|it| json!({ "topic": it.topic.as_str(), "partition": it.partition })).collect();
    ok(json!({ "partitions": all }))
}

pub(super) async fn assign(call: Call, Small(given): Small<Partitions>) -> Answer {
    reader(&call).await?.assign(given.into_ids()).await?;
    no_content()
}
