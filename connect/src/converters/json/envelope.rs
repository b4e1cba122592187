//! The envelope `{"schema":…,"payload":…}`. One task's records mostly share a schema, so its text
//! is written and parsed once.

use std::cell::OnceCell;

use parking_lot::Mutex;
use serde_json::Value as Json;

use super::{DecimalFormat, parse, schema};
use crate::api::{DataError, Schema};

const SCHEMA: &str = "schema";
const PAYLOAD: &str = "payload";

/// Payloads with more opening brackets are parsed with the envelope, which counts towards the
/// parser's depth limit.
const MAX_BRACKETS: usize = 100;

#[derive(Debug, Default)]
pub(super) struct Envelopes {
    /// The last schema that was written, with the text before the payload.
    written: Mutex<Option<(Schema, String)>>,
    read: Mutex<Option<LastRead>>,
}

#[derive(Debug)]
struct LastRead {
    json: Json,
    schema: Schema,
    /// The text before the payload, built on the schema's second use. `None` if it does not
    /// round-trip to `json`.
    head: OnceCell<Option<String>>,
}

impl Envelopes {
    /// Appends the envelope prefix.
    pub(super) fn begin(
        &self,
        out: &mut Vec<u8>,
        schema: Option<&Schema>,
        decimals: DecimalFormat,
    ) {
        let Some(schema) = schema else {
            return out.extend_from_slice(br#"{"schema":null,"payload":"#);
        };
        let mut last = self.written.lock();
        last.take_if(|(known, _)| known != schema);
        let (_, head) = last.get_or_insert_with(|| {
            (schema.clone(), head(&schema::to_json(schema, decimals).to_string()))
        });
        out.extend_from_slice(head.as_bytes());
    }

    /// Parses an envelope into schema and payload.
    pub(super) fn open(&self, bytes: &[u8]) -> Result<(Option<Schema>, Json), DataError> {
        if let Some((schema, payload)) = self.open_known(bytes) {
            return Ok((Some(schema), payload));
        }
        let (schema, payload) = split(parse(bytes)?)?;
        Ok((schema.map(|json| self.schema_of(json)).transpose()?, payload))
    }

    /// Parses only the payload, if the bytes are the last schema's head, one JSON value and a
    /// closing brace.
    fn open_known(&self, bytes: &[u8]) -> Option<(Schema, Json)> {
        let last = self.read.lock();
        let LastRead { schema, head, .. } = last.as_ref()?;
        let payload = bytes.strip_prefix(head.get()?.as_ref()?.as_bytes())?.strip_suffix(b"}")?;
        if payload.iter().filter(|byte| matches!(byte, b'[' | b'{')).count() > MAX_BRACKETS {
            return None;
        }
        Some((schema.clone(), serde_json::from_slice(payload).ok()?))
    }

    fn schema_of(&self, json: Json) -> Result<Schema, DataError> {
        let mut last = self.read.lock();
        if let Some(last) = last.as_ref().filter(|last| last.json == json) {
            last.head.get_or_init(|| {
                let text = json.to_string();
                // The parser may round a float that was written exactly.
                parse::<Json>(text.as_bytes()).is_ok_and(|back| back == json).then(|| head(&text))
            });
            return Ok(last.schema.clone());
        }
        let schema = schema::from_json(&json)?;
        *last = Some(LastRead { json, schema: schema.clone(), head: OnceCell::new() });
        Ok(schema)
    }
}

fn head(schema: &str) -> String {
    format!(r#"{{"{SCHEMA}":{schema},"{PAYLOAD}":"#)
}

fn split(json: Json) -> Result<(Option<Json>, Json), DataError> {
    match json {
        Json::Null => Ok((None, Json::Null)),
        Json::Object(mut fields) if fields.len() == 2 => {
            match (fields.remove(SCHEMA), fields.remove(PAYLOAD)) {
                (Some(schema), Some(payload)) => {
                    Ok((Some(schema).filter(|schema| !schema.is_null()), payload))
                }
                _ => Err(no_envelope()),
            }
        }
        _ => Err(no_envelope()),
    }
}

fn no_envelope() -> DataError {
    DataError::new(
        "JsonConverter with schemas.enable requires \"schema\" and \"payload\" fields and may not contain additional \
         fields. If you are trying to deserialize plain JSON data, set schemas.enable=false in your converter \
         configuration.",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEAD: &str = r#"{"schema":{"type":"string","optional":false},"payload":"#;

    fn assert_same_as_without_a_known_schema(rest: &str) {
        let (known, first) = (Envelopes::default(), format!("{HEAD}1}}"));
        known.open(first.as_bytes()).unwrap();
        known.open(first.as_bytes()).unwrap();
        assert!(known.open_known(first.as_bytes()).is_some());
        for text in [format!("{HEAD}{rest}"), format!("{}{rest}", HEAD.replace("false", "true"))] {
            assert_eq!(
                known.open(text.as_bytes()),
                Envelopes::default().open(text.as_bytes()),
                "{text}"
            );
        }
    }

    #[test]
    fn schema_cache_does_not_change_results_or_errors() {
        let pieces = [
            "1",
            "null",
            r#""a}""#,
            "{",
            "}",
            "[",
            "]",
            ",",
            " ",
            "\r\n",
            r#","payload":"#,
            r#","schema":"#,
            r#""x":"#,
        ];
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..2000 {
            let rest: String =
                (0..random.usize(..5)).map(|_| random.choice(pieces).unwrap()).collect();
            assert_same_as_without_a_known_schema(&rest);
            assert_same_as_without_a_known_schema(&format!("{rest}}}"));
        }
        for depth in 90..135 {
            assert_same_as_without_a_known_schema(&format!(
                "{}{}}}",
                "[".repeat(depth),
                "]".repeat(depth)
            ));
        }
    }

    #[test]
    fn each_record_is_written_with_its_own_schema() {
        let head = |envelopes: &Envelopes, schema: Option<&Schema>| {
            let mut out = Vec::new();
            envelopes.begin(&mut out, schema, DecimalFormat::Base64);
            out
        };
        let (used, text, number) = (Envelopes::default(), Schema::string(), Schema::int8());
        for schema in [Some(&text), Some(&text), None, Some(&number), Some(&text)] {
            assert_eq!(head(&used, schema), head(&Envelopes::default(), schema));
        }
    }
}
