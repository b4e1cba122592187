//! Describes a dataflow to the runtime.

use std::sync::Arc;

use sql::relation::{Envelope, Format, Topic};
use sql_codec::Requests;
use sql_incremental::{ExchangeId, Node, Parallelism, Role, SinkId, SourceId};
use sql_types::{Error, Result};
use streams::Serde;
use streams::batch::{BatchGraph, Exchange, ExternalTopic, Step, StepId, StepKind, Store, StoreId};
use xxhash_rust::xxh3::xxh3_64;

use crate::app::App;
use crate::formats::formats;
use crate::processor::Supplier;

/// `has_registry` determines the format of a sink that names none.
pub(crate) fn describe(app: App, has_registry: bool) -> Result<BatchGraph> {
    let dataflow = &app.dataflow;
    let mut steps = Vec::new();
    for (index, role) in app.roles.iter().copied().enumerate() {
        let kind = match role {
            Role::Source(source) => describe_source(&app, source)?,
            Role::Receiver(exchange) => StepKind::Receiver(describe_exchange(&app, exchange)),
            Role::Operator => StepKind::Operator,
            Role::Sender(exchange) => StepKind::Sender(dataflow.exchanges[exchange.0].name.clone()),
            Role::Sink(sink) => describe_sink(&app, sink, has_registry),
        };
        steps.push(match (dataflow.nodes.get(index), role) {
            (Some(node), _) => describe_node(&app, node, kind),
            (None, Role::Receiver(exchange)) => describe_empty_exchange(&app, exchange, kind),
            (None, _) => return Err(Error::internal("a step has no node")),
        });
    }
    let stores = dataflow.stores.iter();
    let stores =
        stores.map(|it| Store { name: it.name.clone(), fingerprint: fold(it.fingerprint) });
    let stores = stores.collect();
    let plan = dataflow.to_string();
    Ok(BatchGraph { steps, stores, supplier: Arc::new(Supplier(Arc::new(app))), plan })
}

fn describe_node(app: &App, node: &Node, kind: StepKind) -> Step {
    Step {
        name: node.name.clone(),
        description: format!("{} {}", node.title, node.details).trim_end().to_owned(),
        kind,
        subtopology: app.subtopologies[node.fragment.0],
        inputs: node.inputs.iter().map(|input| StepId(input.0)).collect(),
        stores: node.stores.iter().map(|store| StoreId(store.0)).collect(),
    }
}

fn describe_empty_exchange(app: &App, id: ExchangeId, kind: StepKind) -> Step {
    let exchange = &app.dataflow.exchanges[id.0];
    Step {
        name: exchange.name.clone(),
        description: "empty".to_owned(),
        kind,
        subtopology: app.subtopologies[exchange.reader.0],
        inputs: Vec::new(),
        stores: Vec::new(),
    }
}

fn describe_source(app: &App, id: SourceId) -> Result<StepKind> {
    let relation = &app.dataflow.sources[id.0].relation;
    let source = relation.topic_source()?;
    Ok(StepKind::Source {
        declared_name: relation.name.clone(),
        topic: describe_topic(&source.topic, app.decoders[id.0].requests()),
        // A table with a watermark provides its earlier versions to temporal joins.
        needs_history: source.primary_key.is_none() || source.watermark.is_some(),
    })
}

fn describe_exchange(app: &App, id: ExchangeId) -> Exchange {
    let exchange = &app.dataflow.exchanges[id.0];
    let reader = &app.dataflow.fragments[exchange.reader.0];
    Exchange {
        name: exchange.name.clone(),
        fingerprint: fold(exchange.fingerprint),
        has_one_partition: reader.parallelism == Parallelism::Single,
        has_watermarks: exchange.has_watermarks,
    }
}

fn describe_sink(app: &App, id: SinkId, has_registry: bool) -> StepKind {
    let sink = &app.dataflow.sinks[id.0];
    let topic = &sink.definition.topic;
    let default_format = if has_registry { Format::Avro } else { Format::Json };
    let value_format = topic.value_format.unwrap_or(default_format);
    let key_format = topic.key_format.unwrap_or(value_format);
    let envelope = match topic.envelope {
        Envelope::None => "none",
        Envelope::Debezium => "debezium",
    };
    let mut options: Vec<_> = topic.options.iter().map(|it| (&it.name, &it.value)).collect();
    options.sort();
    let columns: Vec<_> = sink.columns.iter().map(|column| &column.name).collect();
    // The hash is persisted, so this text must not change.
    let text = serde_json::json!([
        sink.fingerprint.to_string(),
        [key_format.name(), value_format.name(), envelope],
        options,
        columns,
    ]);
    let encoder = &app.encoders[id.0];
    StepKind::Sink {
        key_fingerprint: xxh3_64(encoder.describe_key().as_bytes()),
        topic: describe_topic(topic, encoder.requests()),
        fingerprint: xxh3_64(text.to_string().as_bytes()),
        is_table: !sink.is_append_only,
        has_key: sink.key.is_some(),
    }
}

fn describe_topic(topic: &Topic, requests: Requests) -> ExternalTopic {
    let key_format = topic.key_format.or(match topic.value_format {
        Some(Format::Bytes) => Some(Format::Text),
        format => format,
    });
    ExternalTopic {
        name: topic.name.clone(),
        formats: formats(requests),
        test_formats: (test_format(key_format), test_format(topic.value_format)),
    }
}

/// Tests have JSON in place of the formats that need a registry.
fn test_format(format: Option<Format>) -> streams::Format {
    match format {
        Some(Format::Csv | Format::Text) => Serde::String.into(),
        Some(Format::Bytes) => Serde::Bytes.into(),
        None | Some(Format::Json | Format::Avro | Format::Protobuf | Format::JsonSchema) => {
            streams::Format::from(Serde::Json).with_exact_numbers()
        }
    }
}

/// Shortens a hash to the 64 bits that a manifest keeps.
fn fold(fingerprint: u128) -> u64 {
    (fingerprint ^ (fingerprint >> 64)) as u64
}
