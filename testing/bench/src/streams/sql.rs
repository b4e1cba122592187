//! The apps in SQL, and the conversion of their records to the formats of the other systems.
//!
//! Vltava's views and Flink write a JSON key and a JSON row that repeats the key's columns. The other
//! systems use Kafka's serdes for keys and single numbers, and JSON for all other values.

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Map, Value};

use crate::digest::{Compare, Digest, Digester};
use crate::topics::Topics;

/// The only column with a time, which the other systems write in milliseconds.
const WINDOW_START: &str = "start";
const BID: &[&str] = &["auction", "bidder", "price", "dateTime", "extra"];

type Columns = Map<String, Value>;

#[derive(Debug, Clone, Copy)]
pub(super) struct View {
    pub(super) statements: &'static str,
    pub(super) flink_statements: &'static str,
    /// The columns that the other systems concatenate as the key.
    key: &'static [&'static str],
    /// The columns of their value, which is an object if there are several.
    value: &'static [&'static str],
}

impl View {
    pub(super) fn of(app: &str) -> Result<Self> {
        macro_rules! view {
            ($name:literal, $key:expr, $value:expr) => {
                Self {
                    statements: include_str!(concat!("../../drivers/streams/sql/", $name, ".sql")),
                    flink_statements: include_str!(concat!(
                        "../../drivers/streams/flink/",
                        $name,
                        ".sql"
                    )),
                    key: $key,
                    value: $value,
                }
            };
        }
        Ok(match app {
            "q0" => view!("q0", &["auction"], BID),
            "q1" => view!("q1", &["auction"], BID),
            "q2" => view!("q2", &["auction"], &["auction", "price"]),
            "q3" => view!("q3", &["seller"], &["name", "city", "state", "id"]),
            "q4" => view!("q4", &["category"], &["average"]),
            "q5" => view!("q5", &[WINDOW_START], &["auction", "count"]),
            "q6" => view!("q6", &["seller"], &["average"]),
            "q7" => view!("q7", &[WINDOW_START], BID),
            "q8" => view!("q8", &["id"], &["id", "name", WINDOW_START]),
            "word-count" => view!("word-count", &["word"], &["count"]),
            "windowed-count" => view!("windowed-count", &["user_id", WINDOW_START], &["count"]),
            "table-join" => view!("table-join", &["user_id"], &["page", "region"]),
            "stream-join" => view!("stream-join", &["id"], &["item", "method", "amount"]),
            _ => bail!("the app {app} has no SQL"),
        })
    }

    /// Digests the view's topic as if another system had written it.
    pub(super) fn digest(&self, topics: &Topics, topic: &str, compare: Compare) -> Result<Digest> {
        let mut digester = Digester::new(compare);
        let mut first_error = None;
        topics.read(topic, |record| {
            match self.convert(record.key.as_deref(), record.value.as_deref()) {
                Ok((key, value)) => digester.add(Some(&key), value.as_deref()),
                Err(error) => {
                    first_error.get_or_insert(error);
                }
            }
        })?;
        match first_error {
            Some(error) => Err(error.context("the view wrote an invalid record")),
            None => Ok(digester.finish()),
        }
    }

    /// Converts a record. Every column must be accounted for, so that no difference is hidden.
    fn convert(
        &self,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> Result<(Vec<u8>, Option<Vec<u8>>)> {
        let key = parse(key.context("the key is missing")?)?;
        ensure!(key.len() == self.key.len(), "the key {key:?} must have {:?}", self.key);
        let key_bytes = serialize(&key, self.key)?;
        let Some(value) = value else { return Ok((key_bytes, None)) };

        let mut row = parse(value)?;
        let has_key = key.iter().all(|(name, value)| row.get(name) == Some(value));
        ensure!(has_key, "the row {row:?} differs from its key {key:?}");
        row.retain(|name, _| self.value.contains(&name.as_str()) || !key.contains_key(name));
        ensure!(row.len() == self.value.len(), "the row {row:?} must have {:?}", self.value);
        let value_bytes = match self.value {
            [_] => serialize(&row, self.value)?,
            _ => serde_json::to_vec(&row)?,
        };
        Ok((key_bytes, Some(value_bytes)))
    }
}

fn parse(json: &[u8]) -> Result<Columns> {
    let mut columns: Columns = serde_json::from_slice(json)?;
    if let Some(start) = columns.get_mut(WINDOW_START) {
        let time: jiff::Timestamp = start.as_str().context("a time must be a string")?.parse()?;
        *start = time.as_millisecond().into();
    }
    Ok(columns)
}

/// Concatenates columns in the formats of Kafka's serdes for strings and longs.
fn serialize(columns: &Columns, names: &[&str]) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    for name in names {
        if let Some(text) = columns.get(*name).and_then(Value::as_str) {
            bytes.extend_from_slice(text.as_bytes());
        } else if let Some(number) = columns.get(*name).and_then(Value::as_i64) {
            bytes.extend_from_slice(&number.to_be_bytes());
        } else {
            bail!("{columns:?} has no string or integer {name:?}");
        }
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::streams::rows;

    fn convert(app: &str, key: &str, value: Option<&str>) -> Result<(Vec<u8>, Option<Vec<u8>>)> {
        View::of(app)?.convert(Some(key.as_bytes()), value.map(str::as_bytes))
    }

    #[test]
    fn every_app_has_a_view() {
        assert!(rows::ALL.iter().all(|row| View::of(row.app).is_ok()));
    }

    #[test]
    fn converts_windowed_keys_numbers_and_tombstones() {
        let key = r#"{"user_id":"a","start":"1970-01-01T00:00:10+00:00"}"#;
        let row = key.replace('}', r#","count":3}"#);
        let expected = [b"a".as_slice(), &10_000_i64.to_be_bytes()].concat();
        let converted = convert("windowed-count", key, Some(&row)).unwrap();
        assert_eq!(converted, (expected.clone(), Some(3_i64.to_be_bytes().to_vec())));
        assert_eq!(convert("windowed-count", key, None).unwrap(), (expected, None));
    }

    #[test]
    fn keeps_only_the_key_columns_that_the_other_systems_repeat() {
        let value = |app, key, row| convert(app, key, Some(row)).unwrap().1.unwrap();
        let row = r#"{"auction":1,"price":2}"#;
        assert_eq!(value("q2", r#"{"auction":1}"#, row), row.as_bytes());
        let row = r#"{"user_id":"a","page":"b","region":"c"}"#;
        assert_eq!(value("table-join", r#"{"user_id":"a"}"#, row), br#"{"page":"b","region":"c"}"#);
    }

    #[test]
    fn rejects_a_row_with_another_key_or_other_columns() {
        for row in [
            r#"{"word":"b","count":1}"#,
            r#"{"word":"a"}"#,
            r#"{"word":"a","count":null}"#,
            r#"{"word":"a","count":1,"extra":1}"#,
        ] {
            assert!(convert("word-count", r#"{"word":"a"}"#, Some(row)).is_err(), "{row}");
        }
    }
}
