//! Selects the placeholder for a type's unchanged TOAST values.

use connect_api::Value;
use connect_databases::placeholder::Placeholder;

use super::Decoder;
use crate::mapping::time::Unit;
use crate::mapping::{Binary, Decimal};

impl Decoder {
    /// Returns the placeholder for an unsent value, or null if the type cannot represent it.
    pub(in crate::postgres) fn placeholder(&self, placeholders: &Placeholder) -> Value {
        match self {
            Decoder::Uuid => placeholders.uuid.clone(),
            Decoder::HstoreJson => placeholders.json.clone(),
            Decoder::HstoreMap => placeholders.map.clone(),
            Decoder::Bytes(Binary::Bytes) | Decoder::Unknown(Binary::Bytes) | Decoder::Bits => {
                placeholders.bytes.clone()
            }
            Decoder::Text
            | Decoder::Bytes(_)
            | Decoder::Unknown(_)
            | Decoder::Decimal(Decimal::Text)
            | Decoder::Money(Decimal::Text)
            | Decoder::IsoDate
            | Decoder::Time(Unit::IsoTime)
            | Decoder::Timestamp(Unit::IsoTimestamp)
            | Decoder::ZonedTimestamp(_)
            | Decoder::ZonedTime
            | Decoder::IntervalText => placeholders.text.clone(),
            Decoder::Array(items) => match items.placeholder(placeholders) {
                Value::Null => placeholders.array(&items.sample().unwrap_or_default()),
                item => Value::Array(vec![item]),
            },
            _ => Value::Null,
        }
    }

    /// Returns any value of a type that has no placeholder.
    fn sample(&self) -> Option<Value> {
        match self {
            Decoder::Date => Some(Value::Int32(0)),
            Decoder::Interval => Some(Value::Int64(0)),
            Decoder::Time(unit) | Decoder::Timestamp(unit) => unit.value(0),
            Decoder::Point(_) => self.value("(0,0)".into()),
            _ => self.value("0".into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use connect_databases::placeholder::DEFAULT;

    use super::*;

    #[test]
    fn placeholders_match_debezium() {
        let forms = Placeholder::new(b"x");
        for (decoder, expected) in [
            (Decoder::HstoreJson, Value::string(r#"{"x":"x"}"#)),
            (Decoder::Uuid, Value::string("9dd4e461-268c-3034-b5c8-564e155c67a6")),
            (Decoder::Array(Decoder::Date.into()), Value::Array(vec![Value::Int32(120)])),
        ] {
            assert_eq!(decoder.placeholder(&forms), expected);
        }
    }

    #[test]
    fn array_placeholders_are_recognized() {
        let forms = Placeholder::new(DEFAULT.as_bytes());
        let similar = Placeholder::new(b"__debezium_unavailable_valuf");
        for items in [
            Decoder::Boolean,
            Decoder::Int16,
            Decoder::Float32,
            Decoder::Uuid,
            Decoder::Bits,
            Decoder::Date,
            Decoder::IsoDate,
            Decoder::Time(Unit::Millis32),
            Decoder::Timestamp(Unit::Micros),
            Decoder::ZonedTimestamp(6),
            Decoder::Interval,
            Decoder::Decimal(Decimal::Scaled(2)),
            Decoder::Decimal(Decimal::Scaled(-2)),
            Decoder::Money(Decimal::Double),
            Decoder::HstoreMap,
        ] {
            let array = Decoder::Array(items.into());
            assert!(forms.matches(&array.placeholder(&forms)), "{array:?}");
            assert!(!forms.matches(&array.placeholder(&similar)), "{array:?}");
        }
        for length in [0, 1, DEFAULT.len(), DEFAULT.len() * 8] {
            assert!(!forms.matches(&Value::Array(vec![Value::Null; length])));
        }
    }
}
