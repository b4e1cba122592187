//! The columns that a query can read from the records of any topic.

use sql::Relation;
use sql::relation::{Definition, Envelope, Format, Origin, Source, Topic};
use sql_types::{Field, Type};

/// Appends the record columns as hidden ones, except those whose names the relation already has.
///
/// They do not change how the other columns are decoded.
pub fn with_record_columns(mut relation: Relation) -> Relation {
    let Definition::Source(source) = &mut relation.definition else { return relation };
    for (column, origin) in record_columns(&source.topic) {
        if relation.columns.iter().all(|other| other.name != column.name) {
            relation.columns.push(column);
            relation.hidden_columns += 1;
            source.origins.push(origin);
        }
    }
    relation
}

/// Returns the relation of a topic without a schema. Each record is a row, even a tombstone.
pub fn raw_relation(name: &str) -> Relation {
    let topic = Topic {
        name: name.to_owned(),
        key_format: None,
        value_format: None,
        envelope: Envelope::None,
        options: Vec::new(),
    };
    let (columns, origins) = record_columns(&topic).into_iter().unzip();
    let source = Source {
        topic,
        origins,
        not_null: Vec::new(),
        primary_key: None,
        watermark: None,
        inferred_key: None,
        inferred_value: None,
        zone: None,
        is_view: false,
    };
    let definition = Definition::Source(source);
    Relation { name: name.to_owned(), columns, hidden_columns: 0, definition, location: None }
}

fn record_columns(topic: &Topic) -> [(Field, Origin); 6] {
    let key_type = topic.key_format.map_or(Type::Text, Format::whole_type);
    let value_type = topic.value_format.map_or(Type::Jsonb, Format::whole_type);
    [
        (Field::new("_key", key_type), Origin::RecordKey),
        (Field::new("_value", value_type), Origin::RecordValue),
        (Field::new("_partition", Type::Int4), Origin::Partition),
        (Field::new("_offset", Type::Int8), Origin::Offset),
        (Field::new("_timestamp", Type::TimestampTz), Origin::Timestamp),
        (Field::new("_headers", Type::Jsonb), Origin::Headers),
    ]
}
