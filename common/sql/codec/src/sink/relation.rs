//! Describes the topic of a sink, so that a query reads the view's rows from it.

use sql::Relation;
use sql::relation::{Definition, Envelope, Format, Origin, Source, Topic};
use sql_types::{Field, Type};

use super::{SINGLE_ROW_COLUMN, Sink};
use crate::Schemas;

impl Sink {
    /// Returns a relation with the name of the topic. It is a table if the view is updating.
    ///
    /// Columns that exist only to form a key are hidden. Unlike a declared primary key, this one
    /// can have nulls, as the key of a group can.
    pub fn relation(&self, schemas: &Schemas) -> Relation {
        let (key_format, value_format) = self.formats(schemas);
        let mut columns = self.columns.clone();
        let mut key = self.key.clone().unwrap_or_default();
        if self.key.is_some() && key.is_empty() {
            key.push(columns.len());
            columns.push(Field::new(SINGLE_ROW_COLUMN, Type::Int4));
        }
        let in_value = self.value_columns(value_format);
        let origin = |index| match key.iter().position(|column| *column == index) {
            Some(position) if !in_value.contains(&index) => Origin::KeyField(position),
            _ if matches!(value_format, Format::Text | Format::Bytes) => Origin::Value,
            _ => Origin::Field,
        };
        let origins: Vec<_> = (0..columns.len()).map(origin).collect();

        // A reader recognizes Connect's envelope, unless a column has the name of its first member.
        let mut named = columns.iter().zip(&origins);
        let has_schema = named.any(|(it, origin)| it.name == "schema" && *origin == Origin::Field);
        let mut options = self.definition.topic.options.clone();
        options.retain(|option| has_schema || option.name != "schemas.enable");
        let name = self.definition.topic.name.clone();
        let topic = Topic {
            name: name.clone(),
            key_format: self.key.is_some().then_some(key_format),
            value_format: Some(value_format),
            envelope: Envelope::None,
            options,
        };
        let source = Source {
            topic,
            origins,
            not_null: Vec::new(),
            primary_key: (!self.is_append_only).then_some(key),
            watermark: None,
            inferred_key: None,
            inferred_value: None,
            zone: None,
            is_view: true,
        };
        let hidden_columns = columns.len() - self.definition.view.columns.len();
        let definition = Definition::Source(source);
        Relation { name, columns, hidden_columns, definition, location: None }
    }
}
