//! Decides which reader fills each column of a source.

use connect_api::Role;
use sql::Relation;
use sql::relation::{Definition, Envelope, Format, Inferred, Origin, Source};
use sql_types::{Error, Field, Result, SqlState, Zone};

use super::absent::AbsentColumns;
use super::change::{DELETED_FIELD, EVENT_FIELDS};
use super::columns::{FieldReader, WholeReader};
use super::evolution::{Expected, SchemaCheck};
use super::key::KeyReader;
use super::metadata::Metadata;
use super::payload::Parser;
use super::{RowReader, SourceDecoder};
use crate::options::Options;
use crate::registry::Schemas;
use crate::scalar::Settings;

/// Debezium's representations of decimals, and whether JSON has them in Base64.
const DECIMAL_MODES: [(&str, bool); 3] = [("precise", true), ("double", false), ("string", false)];

/// The columns of a relation, and those of them that its rows have.
struct Layout<'a> {
    columns: &'a [Field],
    source: &'a Source,
    projection: &'a [usize],
}

pub(super) fn plan(
    relation: &Relation,
    projection: &[usize],
    zone: &Zone,
    schemas: &Schemas,
) -> Result<SourceDecoder> {
    let Definition::Source(source) = &relation.definition else {
        return Err(Error::internal("a view is decoded as a source"));
    };
    let layout = Layout { columns: &relation.columns, source, projection };
    let topic = &source.topic;
    let has_events = topic.envelope == Envelope::Debezium;

    let interpreted = ["topic", "format", "key.format", "envelope", "idle.timeout"];
    let mut options = Options::new(&topic.options, &interpreted);
    let mut settings = Settings::new(zone, &mut options)?;
    settings.has_json_in_strings = has_events;
    if has_events {
        let is_base64 = options.choice("decimal.handling.mode", &DECIMAL_MODES)?;
        settings.has_base64_decimals = is_base64.unwrap_or(true);
    }
    let mut parser = Parser::new(Role::Value, topic.value_format, schemas, &mut options)?;
    let inherited = (topic.value_format)
        .filter(|format| matches!(format, Format::Csv | Format::Text | Format::Bytes));
    let key_parser = Parser::new(Role::Key, topic.key_format.or(inherited), schemas, &mut options)?;
    let is_table = source.primary_key.is_some();
    let is_key_unrelated = is_table && options.flag("key.unrelated")?;
    // Without the option, a column "schema" means that the object is the row itself.
    if !has_events && layout.has_field("schema") && !options.flag("schemas.enable")? {
        parser.keep_envelopes();
    }
    options.finish()?;

    if has_events && !parser.has_names() {
        return Err(invalid("change events cannot have the format 'csv', 'text' or 'bytes'"));
    }
    if has_events && !is_table {
        let error = invalid("the change events of this topic have no key");
        return Err(error.with_hint("declare it with CREATE TABLE name (*, PRIMARY KEY (..))"));
    }

    for inferred in source.inferred_key.iter().chain(&source.inferred_value) {
        layout.check_exact(&relation.name, inferred)?;
    }
    let key_check = layout.schema_check(source.inferred_key.as_ref(), &key_parser);
    let value_check = layout.schema_check(source.inferred_value.as_ref(), &parser);
    let identity = layout.identity();
    let fields = layout.field_reader(|_| true);
    let absent = AbsentColumns::new(&relation.name, fields.needed(), has_events);
    let has_whole_value = source.origins.contains(&Origin::Value);
    let reads_events =
        has_events || has_whole_value || EVENT_FIELDS.iter().any(|name| layout.has_field(name));
    let rows = RowReader {
        settings,
        fields,
        absent,
        identity_fields: layout.field_reader(|index| identity.contains(&index)),
        wholes: layout.whole_readers(&Origin::Value, &Origin::RecordValue),
        has_whole_value,
        key: layout.key_reader(key_parser, &identity, is_key_unrelated),
        metadata: layout.metadata(),
        is_table,
        is_view: source.is_view,
        reads_events,
        applies_deleted_field: is_table && !layout.has_field(DELETED_FIELD),
    };
    let visible = relation.columns.len().saturating_sub(relation.hidden_columns);
    let is_raw = layout.with(&Origin::RecordValue).any(|index| index < visible);
    let parses_keys = key_check.is_some() || rows.key.may_parse();
    let row = vec![None; projection.len()];
    Ok(SourceDecoder {
        parser,
        key_check,
        value_check,
        has_events,
        is_raw,
        parses_keys,
        was_keyed_by_row: false,
        rows,
        deleted: row.clone(),
        row,
        relation: relation.name.clone(),
    })
}

impl Layout<'_> {
    fn slot(&self, column: usize) -> Option<usize> {
        self.projection.binary_search(&column).ok()
    }

    fn with(&self, origin: &Origin) -> impl Iterator<Item = usize> {
        (0..self.columns.len()).filter(move |&index| self.source.origins[index] == *origin)
    }

    fn has_field(&self, name: &str) -> bool {
        self.with(&Origin::Field).any(|index| self.columns[index].name == name)
    }

    /// Returns the fields that the primary key consists of or is generated from.
    fn identity(&self) -> Vec<usize> {
        let mut columns = Vec::new();
        for &index in self.source.primary_key.iter().flatten() {
            let inputs = match &self.source.origins[index] {
                Origin::Generated(value) => value.columns(),
                _ => vec![index],
            };
            for input in inputs {
                let is_decoded = matches!(
                    self.source.origins[input],
                    Origin::Field | Origin::KeyField(_) | Origin::Value
                );
                if is_decoded && !columns.contains(&input) {
                    columns.push(input);
                }
            }
        }
        columns
    }

    /// Every reader knows all names, because an unread column can decide which field is another's.
    fn field_reader(&self, is_read: impl Fn(usize) -> bool) -> FieldReader {
        let slot = |index| if is_read(index) { self.slot(index) } else { None };
        FieldReader::new(self.with(&Origin::Field).map(|i| (self.columns[i].clone(), slot(i))))
    }

    fn is_read(&self, column: &Field) -> bool {
        self.projection.iter().any(|&index| self.columns[index].name == column.name)
    }

    /// Rejects a column that is read with an inferred type that differs from the database's.
    fn check_exact(&self, relation: &str, inferred: &Inferred) -> Result<()> {
        for column in inferred.columns.iter().filter(|column| self.is_read(column)) {
            let Field { name, ty, .. } = column;
            if let Some(difference) = inferred.differences.get(name) {
                let message = format!("column \"{name}\" of \"{relation}\" {difference}");
                let topic = &self.source.topic.name;
                let kind = if self.source.primary_key.is_some() { "TABLE" } else { "SOURCE" };
                let hint = format!(
                    "to accept that, declare the column, as in CREATE {kind} captured \
                     (*, \"{name}\" {ty}) WITH (topic = '{topic}'), and read that relation"
                );
                return Err(Error::new(SqlState::FeatureNotSupported, message).with_hint(hint));
            }
        }
        Ok(())
    }

    fn schema_check(&self, inferred: Option<&Inferred>, parser: &Parser) -> Option<SchemaCheck> {
        let inferred = inferred?;
        let expected = Expected {
            columns: inferred.columns.iter().filter(|it| self.is_read(it)).cloned().collect(),
            has_fields: inferred.columns.iter().all(|column| self.has_field(&column.name)),
            relation: self.columns.to_vec(),
        };
        SchemaCheck::new(inferred, expected, parser)
    }

    fn whole_reader(&self, index: usize) -> Option<WholeReader> {
        Some(WholeReader::new(&self.columns[index], self.slot(index)?))
    }

    fn whole_readers(&self, included: &Origin, record_column: &Origin) -> Vec<WholeReader> {
        let for_record =
            |index| Some(WholeReader::for_record(&self.columns[index], self.slot(index)?));
        let included = self.with(included).filter_map(|index| self.whole_reader(index));
        included.chain(self.with(record_column).filter_map(for_record)).collect()
    }

    /// Returns the columns that only the key has, in the order of its fields.
    fn key_fields(&self) -> Vec<usize> {
        let position = |index: &usize| match self.source.origins[*index] {
            Origin::KeyField(position) => Some(position),
            _ => None,
        };
        let mut columns: Vec<_> =
            (0..self.columns.len()).filter(|it| position(it).is_some()).collect();
        columns.sort_by_key(position);
        columns
    }

    fn key_reader(&self, parser: Parser, identity: &[usize], is_unrelated: bool) -> KeyReader {
        let key_fields = self.key_fields();
        let reader = |columns: &[usize]| {
            FieldReader::new(columns.iter().map(|&i| (self.columns[i].clone(), self.slot(i))))
        };
        let is_view_key = |index: &usize| {
            let mut key = self.source.primary_key.iter().flatten();
            key.any(|column| column == index) && !self.source.not_null.contains(index)
        };
        let fields = if is_unrelated {
            self.field_reader(|index| !identity.contains(&index))
        } else if identity.is_empty() && !key_fields.is_empty() {
            reader(&key_fields)
        } else if parser.is_csv() || identity.iter().any(is_view_key) {
            reader(identity)
        } else {
            self.field_reader(|_| true)
        };
        let only_column = match (self.source.primary_key.as_deref(), &key_fields[..]) {
            (Some(&[index]), _) if identity == [index] && !is_unrelated => self.whole_reader(index),
            (None, &[index]) => self.whole_reader(index),
            _ => None,
        };
        let nullable = identity.iter().filter(|index| is_view_key(index));
        KeyReader {
            parser,
            fields,
            only_column,
            wholes: self.whole_readers(&Origin::Key, &Origin::RecordKey),
            identity: identity.iter().filter_map(|&index| self.slot(index)).collect(),
            nullable: nullable.filter_map(|&index| self.slot(index)).collect(),
            has_own_fields: key_fields.iter().any(|&index| self.slot(index).is_some()),
            found: vec![None; self.projection.len()],
            deleted: vec![None; self.projection.len()],
            is_unrelated,
            is_primary_key: matches!(self.source.primary_key.as_deref(),
                Some(&[index]) if self.source.origins[index] == Origin::Key),
        }
    }

    fn metadata(&self) -> Vec<(usize, Metadata)> {
        let columns = self.projection.iter().enumerate().filter_map(|(slot, &index)| {
            let metadata = match self.source.origins[index] {
                Origin::Partition => Metadata::Partition,
                Origin::Offset => Metadata::Offset,
                Origin::Timestamp => Metadata::Timestamp,
                Origin::Headers => Metadata::Headers,
                Origin::Field
                | Origin::KeyField(_)
                | Origin::Key
                | Origin::Value
                | Origin::RecordKey
                | Origin::RecordValue
                | Origin::Generated(_) => return None,
            };
            Some((slot, metadata))
        });
        columns.collect()
    }
}

fn invalid(message: &str) -> Error {
    Error::new(SqlState::InvalidTableDefinition, message)
}
