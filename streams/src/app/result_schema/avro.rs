//! Writes a result type as an Avro schema.
//!
//! Every field is optional, as every expression can be null, and a record is named after its path.
//! Adding or removing a field is therefore a compatible change.

use crate::types::ResultType;
use serde_json::{Value as Json, json};

/// Precision of a decimal, as in Connect's Avro converter.
const PRECISION: u16 = 64;

#[derive(Debug, thiserror::Error)]
pub(super) enum InferenceError {
    #[error(
        "the type of the {0} is unknown: list its fields in a step, as in \
         {{'id': int({0}.id), 'name': string({0}.name)}}"
    )]
    UnknownRoot(String),
    #[error(
        "the type of `{0}` is unknown: convert it with string(…), int(…), double(…), bool(…), \
         timestamp(…), math.round(decimal(…), 2) or toJson(…)"
    )]
    Unknown(String),
    #[error(
        "`{0}` is always null or absent, so it has no type: check its expression, or remove it"
    )]
    Null(String),
    #[error(
        "the decimal `{0}` needs a known number of places below {PRECISION}: use math.round(…, 2)"
    )]
    Scale(String),
    #[error("`{0}` is not a valid name in Avro: use letters, `_` and, after those, digits")]
    Name(String),
}

/// `root` is `key` or `value`. Returns an error for each field that needs a change.
pub(super) fn schema(ty: &ResultType, root: &str) -> Result<String, Vec<InferenceError>> {
    if matches!(ty, ResultType::Unknown) || *ty == ResultType::Map(ResultType::Unknown.into()) {
        return Err(vec![InferenceError::UnknownRoot(root.to_owned())]);
    }
    let mut writer = Writer { errors: Vec::new() };
    let schema = writer.required(ty, root);
    if writer.errors.is_empty() { Ok(schema.to_string()) } else { Err(writer.errors) }
}

struct Writer {
    errors: Vec<InferenceError>,
}

impl Writer {
    fn required(&mut self, ty: &ResultType, path: &str) -> Json {
        match ty {
            ResultType::Bool => json!("boolean"),
            ResultType::Int => json!("long"),
            ResultType::Double => json!("double"),
            ResultType::String | ResultType::Duration => json!("string"),
            ResultType::Bytes => json!("bytes"),
            ResultType::Timestamp => json!({"type": "long", "logicalType": "timestamp-millis"}),
            ResultType::Decimal(Some(scale @ ..PRECISION)) => json!({
                "type": "bytes", "logicalType": "decimal", "precision": PRECISION, "scale": scale
            }),
            ResultType::List(ty) => json!({"type": "array", "items": self.element(ty, path)}),
            ResultType::Map(ty) => json!({"type": "map", "values": self.element(ty, path)}),
            ResultType::Record(fields) => {
                let fields: Json =
                    fields.iter().map(|(name, ty)| self.field(name, ty, path)).collect();
                let namespace = format!("vltava.{}", path.replace("[]", ""));
                json!({"type": "record", "name": "Row", "namespace": namespace, "fields": fields})
            }
            ResultType::Decimal(_) => self.reject(InferenceError::Scale(path.to_owned())),
            ResultType::Null => self.reject(InferenceError::Null(path.to_owned())),
            ResultType::Unknown => self.reject(InferenceError::Unknown(path.to_owned())),
        }
    }

    fn element(&mut self, ty: &ResultType, parent: &str) -> Json {
        json!(["null", self.required(ty, &format!("{parent}[]"))])
    }

    fn field(&mut self, name: &str, ty: &ResultType, parent: &str) -> Json {
        let path = format!("{parent}.{name}");
        let is_valid = name.starts_with(|c: char| !c.is_ascii_digit())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if !is_valid {
            return self.reject(InferenceError::Name(path));
        }
        json!({"name": name, "type": ["null", self.required(ty, &path)], "default": null})
    }

    fn reject(&mut self, error: InferenceError) -> Json {
        self.errors.push(error);
        Json::Null
    }
}
