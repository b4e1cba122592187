//! Functions that a user declares in `spec.functions`. An engine outside this crate runs them.
//!
//! | Declared type | SQL type |
//! |---|---|
//! | `bool`, `double`, `string`, `bytes` | `boolean`, `double precision`, `text`, `bytea` |
//! | `int`, `bigint` | `bigint` |
//! | `decimal` | `numeric` |
//! | `timestamp` | `timestamptz` |
//! | `list(T)` | An array, or `jsonb` for a list of lists |
//! | `map(string, T)`, `dyn` | `jsonb` |
//! | `{name: T}` | A record as a result, and `jsonb` as a parameter |
//!
//! A record parameter is `jsonb` because SQL would match the fields of a record by position,
//! whereas the function expects them by name. A function also receives null arguments.

use std::borrow::Cow;
use std::hash::{Hash, Hasher};

use function_api::{CallError, Function, Signature, Type as Declared, Value};
use ring::digest::{SHA256, digest};
use sql_types::{
    Datum, Error, Field, Jsonb, Numeric, Result, SqlState, Text, Timestamp, Type, Zone, jsonb, text,
};

const FINGERPRINT_BYTES: usize = 8;
const NANOS_PER_MICRO: i128 = 1_000;

/// A pure function. Two are equal if they have the same name, signature and body.
#[derive(Debug)]
pub struct UserFunction {
    pub name: String,
    pub params: Vec<Type>,
    pub returns: Type,
    signature: Signature,
    fingerprint: String,
    code: Option<Box<dyn Function>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Parameter,
    Result,
}

impl UserFunction {
    /// Creates a function from its source `body` and the `code` that an engine compiled from it.
    /// Without `code`, statements that use the function can be planned, but a call fails.
    pub fn new(
        name: impl Into<String>,
        signature: Signature,
        body: &str,
        code: Option<Box<dyn Function>>,
    ) -> Self {
        Self {
            name: name.into(),
            params: signature.params.iter().map(|(_, ty)| sql_type(ty, Role::Parameter)).collect(),
            returns: sql_type(&signature.returns, Role::Result),
            fingerprint: fingerprint(&signature, body),
            signature,
            code,
        }
    }

    /// Returns a hash of the signature and the body, in hexadecimal.
    pub fn fingerprint(&self) -> &str {
        &self.fingerprint
    }

    /// Returns whether the function has code to run, without which a call cannot be folded.
    pub fn is_callable(&self) -> bool {
        self.code.is_some()
    }

    pub(crate) fn call(&self, values: &[&Datum], zone: &Zone) -> Result<Datum> {
        let Some(code) = &self.code else {
            let message = format!("function \"{}\" was compiled without an engine", self.name);
            return Err(Error::new(SqlState::FeatureNotSupported, message));
        };
        let params = values.iter().zip(&self.signature.params);
        let args = params.map(|(value, (_, declared))| argument(value, declared, zone));
        let value =
            code.call(args.collect::<Result<_>>()?).map_err(|error| self.failure(&error))?;
        result(value, &self.returns, zone)
    }

    fn failure(&self, error: &CallError) -> Error {
        let state = match error {
            CallError::Limit(_) => SqlState::ProgramLimitExceeded,
            _ => SqlState::ExternalRoutineException,
        };
        let failure = Error::new(state, format!("function \"{}\": {error}", self.name));
        match error.detail() {
            Some(detail) => failure.with_value(detail),
            None => failure,
        }
    }
}

impl PartialEq for UserFunction {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name && self.fingerprint == other.fingerprint
    }
}

impl Eq for UserFunction {}

impl Hash for UserFunction {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
        self.fingerprint.hash(state);
    }
}

fn fingerprint(signature: &Signature, body: &str) -> String {
    let params: Vec<_> =
        signature.params.iter().map(|(name, ty)| format!("{name}: {ty}")).collect();
    let definition = format!("({}) -> {}\n{body}", params.join(", "), signature.returns);
    hex::encode(&digest(&SHA256, definition.as_bytes()).as_ref()[..FINGERPRINT_BYTES])
}

fn sql_type(declared: &Declared, role: Role) -> Type {
    match declared {
        Declared::Bool => Type::Bool,
        Declared::Int | Declared::BigInt => Type::Int8,
        Declared::Double => Type::Float8,
        Declared::Decimal(_) => Type::Numeric,
        Declared::String => Type::Text,
        Declared::Bytes => Type::Bytea,
        Declared::Timestamp => Type::TimestampTz,
        Declared::List(element) if !matches!(**element, Declared::List(_)) => {
            sql_type(element, role).array()
        }
        Declared::Record(fields) if role == Role::Result => {
            let fields = fields.iter().map(|(name, ty)| Field::new(name, sql_type(ty, role)));
            Type::Record(fields.collect())
        }
        Declared::List(_) | Declared::Record(_) | Declared::Map(_) | Declared::Dyn => Type::Jsonb,
    }
}

/// Converts a value of a parameter's SQL type. The engine checks it against the declared type.
fn argument<'a>(value: &'a Datum, declared: &Declared, zone: &Zone) -> Result<Value<'a>> {
    Ok(match value {
        Datum::Null => Value::Null,
        Datum::Bool(value) => Value::Bool(*value),
        Datum::Int8(value) => Value::Int(*value),
        Datum::Float8(value) => Value::Double(*value),
        Datum::Numeric(number) if number.is_finite() => Value::Decimal(number.to_string()),
        Datum::Numeric(_) => return Err(not_finite()),
        Datum::Text(text) => Value::String(Cow::Borrowed(text.as_str())),
        Datum::Bytea(bytes) => Value::Bytes(Cow::Borrowed(&bytes[..])),
        Datum::TimestampTz(timestamp) => timestamp_argument(*timestamp)?,
        Datum::Jsonb(value) => json_argument(value, declared, zone)?,
        Datum::Array(elements) => {
            let elements = elements.iter().map(|item| argument(item, declared.element(), zone));
            Value::List(elements.collect::<Result<_>>()?)
        }
        _ => return Err(Error::internal("an argument does not have its parameter's type")),
    })
}

fn json_argument<'a>(value: &'a Jsonb, declared: &Declared, zone: &Zone) -> Result<Value<'a>> {
    Ok(match value.value() {
        jsonb::Value::Null => Value::Null,
        jsonb::Value::Bool(value) => Value::Bool(*value),
        jsonb::Value::Number(number) => json_number(number, declared),
        // `to_jsonb` writes timestamps and bytes as strings.
        jsonb::Value::String(text) => match declared {
            Declared::Timestamp => timestamp_argument(Timestamp::parse_tz(text, zone)?)?,
            Declared::Bytes => {
                Value::Bytes(text::parse(text, &Type::Bytea, zone)?.as_bytea()?.to_vec().into())
            }
            _ => Value::String(Cow::Borrowed(text.as_str())),
        },
        jsonb::Value::Array(elements) => {
            let elements =
                elements.iter().map(|item| json_argument(item, declared.element(), zone));
            Value::List(elements.collect::<Result<_>>()?)
        }
        jsonb::Value::Object(members) => {
            let mut entries = Vec::with_capacity(members.len());
            for (key, value) in members {
                let value = json_argument(value, declared.field(key), zone)?;
                entries.push((Cow::Borrowed(key.as_str()), value));
            }
            Value::Map(entries)
        }
    })
}

/// Returns an integer or a double, unless a decimal is declared or a double would lose digits.
fn json_number(number: &Numeric, declared: &Declared) -> Value<'static> {
    let digits = number.to_string();
    if matches!(declared, Declared::Decimal(_)) {
        return Value::Decimal(digits);
    }
    if number.scale() == Some(0) {
        return digits.parse().map_or(Value::BigInt(digits), Value::Int);
    }
    let is_exact = |double: &f64| {
        Numeric::parse(&double.to_string()).is_ok_and(|printed| printed.sql_cmp(number).is_eq())
    };
    number.to_f64().ok().filter(is_exact).map_or(Value::Decimal(digits), Value::Double)
}

fn timestamp_argument(timestamp: Timestamp) -> Result<Value<'static>> {
    if !timestamp.is_finite() {
        return Err(not_finite());
    }
    Ok(Value::Timestamp(i128::from(timestamp.0) * NANOS_PER_MICRO))
}

fn not_finite() -> Error {
    let message = "a user function cannot receive NaN or infinity as a decimal or a timestamp";
    Error::new(SqlState::InvalidParameterValue, message)
}

/// Converts a result, which the engine has checked against the declared type and its depth limit.
fn result(value: Value<'_>, ty: &Type, zone: &Zone) -> Result<Datum> {
    match (value, ty) {
        (Value::Null, _) => Ok(Datum::Null),
        (value, Type::Jsonb) => json_result(value, zone).map(Datum::Jsonb),
        (Value::List(items), Type::Array(element)) => {
            let elements = items.into_iter().map(|item| result(item, element, zone));
            Ok(Datum::Array(elements.collect::<Result<_>>()?))
        }
        (Value::Map(mut entries), Type::Record(fields)) => {
            let values = fields.iter().map(|field| {
                let entry = entries.iter_mut().find(|(name, _)| *name == field.name);
                let value = entry.map_or(Value::Null, |(_, value)| std::mem::take(value));
                result(value, &field.ty, zone)
            });
            Ok(Datum::Record(values.collect::<Result<_>>()?))
        }
        (value, _) => scalar_result(value).map(|(value, _)| value),
    }
}

fn json_result(value: Value<'_>, zone: &Zone) -> Result<Jsonb> {
    match value {
        Value::List(items) => {
            let elements = items.into_iter().map(|item| json_result(item, zone));
            Jsonb::array(elements.collect::<Result<_>>()?)
        }
        Value::Map(entries) => {
            let mut members = Vec::with_capacity(entries.len());
            for (key, value) in entries {
                members.push((Text::new(text::reject_nul(&key)?), json_result(value, zone)?));
            }
            Jsonb::object(members)
        }
        scalar => {
            let (value, ty) = scalar_result(scalar)?;
            Jsonb::from_datum(&value, &ty, zone)
        }
    }
}

fn scalar_result(value: Value<'_>) -> Result<(Datum, Type)> {
    Ok(match value {
        Value::Null => (Datum::Null, Type::Unknown),
        Value::Bool(value) => (value.into(), Type::Bool),
        Value::Int(value) => (value.into(), Type::Int8),
        Value::Double(value) => (value.into(), Type::Float8),
        Value::BigInt(digits) | Value::Decimal(digits) => {
            (Numeric::parse(&digits)?.into(), Type::Numeric)
        }
        Value::String(text) => (text::reject_nul(&text)?.into(), Type::Text),
        Value::Bytes(bytes) => (bytes.into_owned().into(), Type::Bytea),
        Value::Timestamp(nanos) => {
            let timestamp = Timestamp::from_micros(nanos.div_euclid(NANOS_PER_MICRO))?;
            (Datum::TimestampTz(timestamp), Type::TimestampTz)
        }
        Value::Tracked(_, value) => scalar_result(*value)?,
        Value::List(_) | Value::Map(_) => {
            return Err(Error::internal("a result does not have its declared type"));
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a fixed result, as long as its argument is the expected one.
    #[derive(Debug)]
    struct Mock {
        expected: Value<'static>,
        result: Result<Value<'static>, CallError>,
    }

    impl Function for Mock {
        fn call(&self, args: Vec<Value<'_>>) -> Result<Value<'static>, CallError> {
            assert_eq!(args, std::slice::from_ref(&self.expected));
            self.result.clone()
        }
    }

    fn function(ty: &str, body: &str, mock: Option<Mock>) -> UserFunction {
        let declared: Declared = ty.parse().unwrap();
        let signature =
            Signature { params: vec![("x".into(), declared.clone())], returns: declared };
        UserFunction::new("f", signature, body, mock.map(|mock| Box::new(mock) as _))
    }

    #[test]
    fn converts_arguments_and_results() {
        let decimal = |digits: &str| Value::Decimal(digits.to_owned());
        let numbers = vec![Value::Int(1), Value::Double(0.1), decimal("0.100000000000000001")];
        let entries = vec![("b".into(), decimal("1.50")), ("at".into(), Value::Timestamp(0))];
        let json_numbers = "[1, 0.1, 0.100000000000000001]";
        for (ty, input, value, output) in [
            ("list(int)", "{1,NULL}", Value::List(vec![Value::Int(1), Value::Null]), "{1,NULL}"),
            ("decimal", "1.50", decimal("1.50"), "1.50"),
            ("dyn", json_numbers, Value::List(numbers), json_numbers),
            (
                "{at: timestamp, b: decimal}",
                r#"{"at": "1970-01-01T00:00:00+00:00", "b": 1.50}"#,
                Value::Map(entries),
                r#"("1970-01-01 00:00:00+00",1.50)"#,
            ),
        ] {
            let zone = Zone::default();
            let function =
                function(ty, "", Some(Mock { expected: value.clone(), result: Ok(value) }));
            let input = text::parse(input, &function.params[0], &zone).unwrap();
            let result = function.call(&[&input], &zone).unwrap();
            assert_eq!(text::to_string(&result, &zone).unwrap(), output);
        }
    }

    #[test]
    fn exception_text_stays_out_of_the_message() {
        let result = Err(CallError::Exception { line: Some(2), message: "secret".into() });
        let function = function("int", "", Some(Mock { expected: Value::Null, result }));
        let error = function.call(&[&Datum::Null], &Zone::default()).unwrap_err();
        assert_eq!(error.to_string(), "function \"f\": uncaught exception at line 2");
        assert_eq!(error.value(), Some("secret"));
    }

    #[test]
    fn identity_depends_on_signature_and_body() {
        let original = function("int", "return x", None);
        assert_eq!(original, function("int", "return x", None));
        assert_ne!(original, function("int", "return -x", None));
        assert_ne!(original, function("bigint", "return x", None));
    }
}
