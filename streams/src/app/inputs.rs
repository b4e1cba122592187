//! Compiles an app's sources and tables.

use super::csv;
use super::tombstones::{self, UNTIMED_MS};
use crate::cel::Scope;
use crate::compiler::event_time::{TIME_FORMS, milliseconds};
use crate::compiler::{Compiler, Flow, Shape, TimeUnitCheck, expressions};
use crate::format::csv::Csv;
use crate::operators::millis;
use crate::store::{GlobalTable, StoreDefinition, StoreKind};
use crate::topology::{GlobalRows, NodeId, TimestampExtractor, ValueUse};
use crate::{Format, ProcessError, Serde, Type, Value};
use app_spec::{CsvOptions, Table, ValueType};
use std::sync::Arc;

const TOMBSTONE_ADVICE: &str = "the record is a tombstone: list its topic in `tables`, or give it a time with `value == null ? timestamp : …`";

pub(super) fn compile(compiler: &mut Compiler<'_>) {
    let spec = compiler.spec;
    for (i, source) in spec.sources.iter().enumerate() {
        let name = &*source.name;
        let path = format!("sources[{i}]");
        let csv =
            compiler.csv(source.value, source.csv.as_ref(), &path).map(Csv::for_lines_of_file);
        let formats = formats(compiler, (source.key, source.value), csv.clone(), &path);
        let shape = Shape::Stream { key_changed: !formats.0.keeps_partitions() };
        let timestamp = source.timestamp.as_deref();
        let input = Input {
            path,
            name,
            topic: &source.topic,
            formats,
            is_csv: csv.is_some(),
            columns: columns(source.csv.as_ref()),
            timestamp,
            is_table: false,
        };
        let node = input.read(compiler, name).map(|node| match csv {
            Some(csv) => csv::skip_non_rows(&mut compiler.graph, name, node, csv),
            None => node,
        });
        let flow = node.map(|node| input.flow(node, shape));
        compiler.flows.insert(name.to_owned(), flow);
    }
    for (i, table) in spec.tables.iter().enumerate() {
        let name = &*table.name;
        let path = format!("tables[{i}]");
        let csv = compiler.csv(table.value, table.csv.as_ref(), &path);
        let formats = formats(compiler, (table.key, table.value), csv.clone(), &path);
        let timestamp = table.timestamp.as_deref();
        let input = Input {
            path,
            name,
            topic: &table.topic,
            formats,
            is_csv: csv.is_some(),
            columns: columns(table.csv.as_ref()),
            timestamp,
            is_table: true,
        };
        if table.global == Some(true) {
            input.read_global_table(compiler, table);
            continue;
        }
        let (key, value) = input.stored_formats();
        let store = StoreDefinition::new(name, store_kind(compiler, table, i), key, value);
        let flow = input.read(compiler, &format!("{name}-source")).map(|source| {
            let node = compiler.graph.materialize_source(store, source);
            if timestamp.is_some() {
                compiler.graph.wrap_processor(node, tombstones::with_times);
            }
            input.flow(node, Shape::Table)
        });
        compiler.flows.insert(name.to_owned(), flow);
    }
    if spec.sources.is_empty() && spec.tables.is_empty() {
        compiler.report("sources", "the app reads nothing: name a topic in sources or tables");
    }
}

fn columns(options: Option<&CsvOptions>) -> &[String] {
    options.map_or_default(|options| options.columns.as_slice())
}

fn store_kind(compiler: &mut Compiler<'_>, table: &Table, index: usize) -> StoreKind {
    let Some(text) = &table.versioned else { return StoreKind::KeyValue };
    // An invalid duration must not cause follow-up join errors about a short history.
    let history = compiler.duration(text, format!("tables[{index}].versioned"));
    StoreKind::Versioned { history_ms: history.map_or(i64::MAX, millis) }
}

fn formats(
    compiler: &mut Compiler<'_>,
    (key, value): (Option<ValueType>, Option<ValueType>),
    csv: Option<Csv>,
    path: &str,
) -> (Format, Format) {
    if key.is_some_and(|key| key.name() == "list(bytes)") {
        let message =
            "keys that are lists are kept as JSON, which has no bytes: read them as bytes";
        compiler.report(format!("{path}.key"), message);
    }
    let mut format = |ty: Option<ValueType>, field| {
        compiler.format(ty.unwrap_or(ValueType::String), None, &format!("{path}.{field}"))
    };
    (format(key, "key"), csv.map_or_else(|| format(value, "value"), Format::new).for_app())
}

struct Input<'a> {
    path: String,
    name: &'a str,
    topic: &'a str,
    formats: (Format, Format),
    is_csv: bool,
    columns: &'a [String],
    timestamp: Option<&'a str>,
    is_table: bool,
}

impl Input<'_> {
    fn types(&self) -> (Type, Type) {
        (self.formats.0.type_of(), self.formats.1.type_of())
    }

    fn flow(&self, node: NodeId, shape: Shape) -> Flow {
        Flow { columns: self.columns.to_vec(), ..Flow::new(node, shape, self.types()) }
    }

    /// Returns the formats of a table's store, which support any key of the table's type, even one
    /// that its topic cannot represent.
    fn stored_formats(&self) -> (Format, Format) {
        let (key, value) = &self.formats;
        let value = if value.uses_registry() || self.is_csv {
            Format::for_values(&Type::Dyn)
        } else {
            value.clone()
        };
        (Serde::for_type(&key.type_of()).into(), value)
    }

    fn read_global_table(&self, compiler: &mut Compiler<'_>, table: &Table) {
        let fields =
            [("versioned", table.versioned.is_some()), ("timestamp", self.timestamp.is_some())];
        for (field, _) in fields.into_iter().filter(|(_, is_set)| *is_set) {
            let message = format!("a global table has no times: remove `{field}` or `global`");
            compiler.report(format!("{}.{field}", self.path), message);
        }
        self.declare(compiler);
        let table =
            GlobalTable::new(self.name, self.topic, self.formats.clone(), self.stored_formats());
        compiler.globals.insert(self.name.to_owned(), GlobalRows::add(&mut compiler.graph, table));
    }

    /// Adds the node that reads the topic.
    fn read(&self, compiler: &mut Compiler<'_>, node_name: &str) -> Option<NodeId> {
        let extractor = self.timestamp.and_then(|source| self.extractor(compiler, source));
        if !self.declare(compiler) {
            return None;
        }
        let (key, value) = self.formats.clone();
        let node = compiler.graph.read_stream(node_name, self.topic, key, value);
        if let Some((extractor, value_use)) = extractor {
            compiler.graph.set_value_use(node_name, value_use);
            compiler.graph.set_timestamp_extractor(node, extractor);
        }
        Some(node)
    }

    /// Whether the name and the topic can be used.
    fn declare(&self, compiler: &mut Compiler<'_>) -> bool {
        let topic = self.topic;
        let topic_path = format!("{}.topic", self.path);
        let mut is_valid = compiler.reserve_name(self.name, &self.path);
        is_valid &= compiler.check_topic(topic, &topic_path);
        if let Some((first, _)) = compiler.spec.input_topics().find(|(_, read)| *read == topic)
            && first != topic_path
        {
            let first = first.trim_end_matches(".topic");
            let message = format!(
                "the topic `{topic}` is read at {first} already: let pipelines share one source"
            );
            compiler.report(topic_path, message);
            is_valid = false;
        }
        let (key, value) = self.formats.clone();
        let read =
            (topic.to_owned(), (key, if self.is_csv { Serde::String.into() } else { value }));
        compiler.topics.read.entry(self.name.to_owned()).or_insert(read);
        is_valid
    }

    fn extractor(
        &self,
        compiler: &mut Compiler<'_>,
        source: &str,
    ) -> Option<(TimestampExtractor, ValueUse)> {
        let (path, (key, value)) = (format!("{}.timestamp", self.path), self.types());
        let scope = Scope::record(key, value).with_columns("value", self.columns);
        let expression = compiler.expression(source, path.clone(), &scope)?;
        let ty = expression.type_of();
        if !matches!(ty, Type::Int | Type::String | Type::Dyn) {
            compiler.report(path, format!("`{source}` is {ty}: {TIME_FORMS}"));
            return None;
        }
        let value_use = ValueUse::forwarding(expression.input_fields().clone());
        let time = expressions::value(expression);
        let is_csv = self.is_csv;
        let is_table = self.is_table;
        let unit = TimeUnitCheck::new(path);
        let extractor: TimestampExtractor = Arc::new(move |record, origin| {
            let evaluate = || milliseconds(&time(record, origin)?).inspect(|ms| unit.check(*ms));
            match &record.value {
                // A header or an empty row.
                Value::String(_) if is_csv => Ok(UNTIMED_MS),
                Value::Null if is_table => Ok(evaluate().unwrap_or(UNTIMED_MS)),
                Value::Null => evaluate()
                    .map_err(|error| ProcessError::Record(format!("{error}; {TOMBSTONE_ADVICE}"))),
                _ => evaluate(),
            }
        });
        Some((extractor, value_use))
    }
}

#[cfg(test)]
mod tests {
    use crate::app::{compile_app, test_app};
    use crate::operators::testing::spec;

    #[test]
    fn event_time_is_taken_from_the_record() {
        let report = test_app(&spec(
            "
sources: [{name: in, topic: in, value: json, timestamp: value.at}]
tables: [{name: rows, topic: rows, value: long, timestamp: timestamp(value)}]
pipelines: [{name: p, from: in, to: {topic: out}}, {name: q, from: rows, to: {topic: rows-out}}]
tests:
- name: times
  input:
  - {from: in, value: {at: 7}, timestamp: 1}
  - {from: in, value: {at: '1970-01-01T01:00:01.5+01:00'}}
  - {from: in, value: {at: -1}, expectError: is not a time}
  - {from: in, value: {at: yesterday}, expectError: is not a time}
  - {from: in, value: {at: 1.5}, expectError: is not a time}
  - {from: in, value: {at: 8.0}}
  - {from: in, value: {at: '1970-01-01 00:00:09'}}
  - {from: rows, key: k, value: 2}
  expect:
  - {to: out, value: {at: 7}, timestamp: 7}
  - {to: out, value: {at: '1970-01-01T01:00:01.5+01:00'}, timestamp: 1500}
  - {to: out, value: {at: 8.0}, timestamp: 8}
  - {to: out, value: {at: '1970-01-01 00:00:09'}, timestamp: 9000}
  - {to: rows-out, key: k, value: 2, timestamp: 2000}
- name: another time
  input: [{from: rows, key: k, value: 2}]
  expect: [{to: rows-out, key: k, value: 2, timestamp: 2}]",
        ));
        assert!(report.tests[0].passed(), "{report}");
        let failure = r#"rows-out, record 1: expected "k" = 2 at 2, got "k" = 2 at 2000"#;
        assert_eq!(report.tests[1].failures, [failure]);
    }

    #[test]
    fn rejects_double_as_timestamp() {
        let app = spec(
            "
sources: [{name: in, topic: in, value: double, timestamp: value}]
pipelines: [{name: p, from: in, to: {topic: out}}]",
        );
        let found = compile_app(&app).unwrap_err();
        assert!(
            found[0].to_string().starts_with("sources[0].timestamp: `value` is double: a time is")
        );
    }
}
