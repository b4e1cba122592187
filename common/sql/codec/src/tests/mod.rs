mod evolution;
mod record_columns;
mod registry;
mod sink;
mod source;

use std::sync::Arc;

use bytes::Bytes;
use protocol::Str;
use sql::relation::{Definition, Origin};
use sql::{Program, Relation};
use sql_types::{Datum, Result, Zone, text};

use super::{
    Decoded, Record, RegistryCatalog, RowBuffer, Schemas, Sink, SinkEncoder, Slice, SourceDecoder,
};

/// An owned record.
#[derive(Default)]
struct Input {
    partition: i32,
    offset: i64,
    timestamp_ms: i64,
    key: Option<Bytes>,
    value: Option<Bytes>,
    headers: Vec<(Str, Option<Bytes>)>,
}

impl Input {
    fn record(&self) -> Record<'_> {
        Record {
            partition: self.partition,
            offset: self.offset,
            timestamp_ms: self.timestamp_ms,
            key: self.key.as_ref().map(Slice::from),
            value: self.value.as_ref().map(Slice::from),
            headers: self.headers.as_slice().into(),
        }
    }
}

impl RowBuffer for Vec<String> {
    fn push(&mut self, values: impl Iterator<Item = Datum>, weight: i64) {
        let values: Vec<_> = values.collect();
        Vec::push(self, format!("{}{}", if weight > 0 { '+' } else { '-' }, show(&values)));
    }
}

/// Decodes every column of a relation that is not generated.
struct Reader {
    decoder: SourceDecoder,
}

impl Reader {
    fn new(sql: &str) -> Self {
        Self::declared(sql).unwrap()
    }

    fn declared(sql: &str) -> Result<Self> {
        let program = Program::compile(sql, &RegistryCatalog::default())?;
        Self::of(Arc::clone(&program.relations[0]), &Schemas::None)
    }

    fn of(relation: Arc<Relation>, schemas: &Schemas) -> Result<Self> {
        let Definition::Source(source) = &relation.definition else { panic!("not a source") };
        let is_read = |index: &usize| !matches!(source.origins[*index], Origin::Generated(_));
        let columns: Vec<_> = (0..relation.columns.len()).filter(is_read).collect();
        Ok(Self { decoder: SourceDecoder::new(&relation, &columns, Zone::utc(), schemas)? })
    }

    /// Returns the rows as `-1|NULL +2|a`, or else the outcome or the error.
    fn read(&mut self, input: &Input) -> String {
        let mut rows = Vec::new();
        match self.decoder.decode(&input.record(), &mut rows) {
            Ok(Decoded::Rows) => rows.join(" "),
            Ok(Decoded::Stop(error)) => format!("stop: {error}"),
            Ok(outcome) => format!("{outcome:?}"),
            Err(error) => {
                assert!(rows.is_empty());
                format!("error: {error}")
            }
        }
    }

    /// Checks records of a key and a value. An expected error is the start of the message.
    #[track_caller]
    fn check(&mut self, cases: &[(Option<&str>, Option<&str>, &str)]) {
        for (key, value, expected) in cases {
            let found = self.read(&record(key.map(str::as_bytes), value.map(str::as_bytes)));
            let is_prefix = expected.starts_with("error") || expected.starts_with("stop");
            let is_error = is_prefix && found.starts_with(expected);
            assert!(is_error || found == *expected, "{key:?} {value:?}: {found}");
        }
    }
}

fn record(key: Option<&[u8]>, value: Option<&[u8]>) -> Input {
    let key = key.map(Bytes::copy_from_slice);
    Input { key, value: value.map(Bytes::copy_from_slice), ..Input::default() }
}

fn show(values: &[Datum]) -> String {
    let texts = values.iter().map(|value| match value {
        Datum::Null => "NULL".to_owned(),
        value => text::to_string(value, Zone::utc()).unwrap(),
    });
    texts.collect::<Vec<_>>().join("|")
}

/// Returns the sink of an updating view `v` with these columns and options.
fn sink(columns: &str, options: &str, key: &[usize]) -> Sink {
    let sql = format!(
        "CREATE SOURCE s ({columns}); CREATE MATERIALIZED VIEW v {options} AS SELECT * FROM s"
    );
    let definition = Program::compile(&sql, &RegistryCatalog::default()).unwrap().sinks.remove(0);
    let columns = definition.view.columns.clone();
    Sink { definition, columns, key: Some(key.to_vec()), is_append_only: false }
}

fn encoder(sink: &Sink, schemas: &Schemas) -> Result<SinkEncoder> {
    SinkEncoder::new(sink, Zone::utc(), schemas)
}

/// Parses the text of [`show`].
fn row(sink: &Sink, text: &str) -> Vec<Datum> {
    let values = text.split('|').zip(&sink.columns).map(|(text, column)| match text {
        "NULL" => Datum::Null,
        text => text::parse(text, &column.ty, Zone::utc()).unwrap(),
    });
    values.collect()
}

const ALL_TYPES: &str = "id int, a bool, b smallint, c bigint, d real, e float8, f numeric, \
    g numeric(6, 2), h text, i bytea, j date, k time, l timestamp, m timestamptz, \
    n timestamptz(3), o interval, p uuid, q jsonb, r int[]";
const ALL_VALUES: &str = "1|t|-2|9007199254740993|0.1|1e+100|-12345678901234567890.120|1.50|\
    a \"b\", c|\\x00ff|1969-12-31|23:59:59.000001|2024-02-29 01:02:03.000004|\
    2024-02-29 01:02:03.000004+00|2024-02-29 01:02:03.004+00|1 year 2 mons 3 days 04:05:06.5|\
    00000000-0000-0000-0000-0000000000ab|{\"a\": [1.0]}|{1,2}";
const NULL_VALUES: &str = "2|NULL|NULL|NULL|NULL|NULL|NULL|NULL|NULL|NULL|NULL|NULL|NULL|NULL|\
    NULL|NULL|NULL|NULL|{}";
