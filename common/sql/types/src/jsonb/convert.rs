//! Converts SQL values to JSON.

use super::Jsonb;
use crate::{Datum, Error, Numeric, Result, SqlState, Text, Type, Zone, text};

impl Jsonb {
    /// Converts a value as `to_jsonb` does, except that SQL's null becomes JSON's null.
    ///
    /// `ty` supplies the field names of records.
    pub fn from_datum(value: &Datum, ty: &Type, zone: &Zone) -> Result<Self> {
        match (value, ty) {
            (Datum::Null, _) => Ok(Self::null()),
            (Datum::Bool(value), _) => Ok(Self::boolean(*value)),
            (_, Type::Oid) => scalar_text(value, zone).map(Self::string),
            (Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_), _) => {
                Ok(Self::number(value.as_integer()?.into()))
            }
            // The text has the shortest exact digits, whereas a cast rounds to 6 or 15 digits.
            (Datum::Float4(_) | Datum::Float8(_), _) => {
                Numeric::parse(&text::to_string(value, zone)?).map(Self::number)
            }
            (Datum::Numeric(number), _) => Ok(Self::number(number.clone())),
            (Datum::Jsonb(value), _) => Ok(value.clone()),
            (Datum::Text(text), Type::Json) => Self::parse(text),
            (Datum::Array(elements), Type::Array(ty)) => {
                let elements = elements.iter().map(|element| Self::from_datum(element, ty, zone));
                Self::array(elements.collect::<Result<_>>()?)
            }
            (Datum::Record(values), Type::Record(fields)) => {
                let mut members = Vec::with_capacity(fields.len());
                for (value, field) in values.iter().zip(fields.iter()) {
                    let value = Self::from_datum(value, &field.ty, zone)?;
                    members.push((Text::new(&field.name), value));
                }
                Self::object(members)
            }
            (Datum::Array(_) | Datum::Record(_), _) => {
                Err(Error::internal(format_args!("a value does not have the type {ty}")))
            }
            _ => scalar_text(value, zone).map(Self::string),
        }
    }

    /// Converts a value to an object's key, as `jsonb_build_object` and `jsonb_object_agg` do.
    ///
    /// # Errors
    /// If the value is null or not a scalar.
    pub fn key_from_datum(value: &Datum, zone: &Zone) -> Result<Text> {
        let message = match value {
            Datum::Null => "the key of a jsonb object must not be null",
            Datum::Array(_) | Datum::Record(_) | Datum::Jsonb(_) => {
                "key value must be scalar, not array, composite, or json"
            }
            _ => return scalar_text(value, zone),
        };
        Err(Error::new(SqlState::InvalidParameterValue, message))
    }
}

fn scalar_text(value: &Datum, zone: &Zone) -> Result<Text> {
    let mut out = String::new();
    match value {
        Datum::Text(text) => return Ok(text.clone()),
        Datum::Bool(value) => return Ok(Text::new_static(if *value { "true" } else { "false" })),
        Datum::Timestamp(timestamp) => timestamp.write_iso(None, &mut out)?,
        Datum::TimestampTz(timestamp) => timestamp.write_iso(Some(zone), &mut out)?,
        _ => text::write(value, zone, &mut out)?,
    }
    Ok(out.into())
}
