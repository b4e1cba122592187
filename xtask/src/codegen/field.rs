//! Rust code generation for a field: name, type, default, decoding and encoding.

use anyhow::{Context, bail};
use serde_json::Value;

use super::schema::{Field, Kind, Message, Type};
use super::versions::{Condition, Versions};

/// A field in the context of the struct and the message that it belongs to.
pub(super) struct RustField<'a> {
    pub(super) field: &'a Field,
    message: &'a Message,
    struct_name: &'a str,
    /// The subset of the struct's versions that contain the field.
    present: Versions,
}

impl<'a> RustField<'a> {
    pub(super) fn new(
        field: &'a Field,
        message: &'a Message,
        struct_name: &'a str,
        valid: Versions,
    ) -> Self {
        Self { field, message, struct_name, present: field.versions.and(valid) }
    }

    pub(super) fn name(&self) -> String {
        match snake_case(&self.field.name).as_str() {
            keyword @ ("type" | "match" | "use" | "ref" | "self" | "mod") => format!("{keyword}_"),
            name => name.to_owned(),
        }
    }

    /// Response records can hold file regions and represent null themselves.
    fn is_response_records(&self) -> bool {
        self.field.ty == Type::Records && self.message.kind == Kind::Response
    }

    pub(super) fn is_option(&self) -> bool {
        !self.field.nullable.and(self.present).is_empty() && !self.is_response_records()
    }

    pub(super) fn rust_type(&self) -> String {
        let plain = if self.is_response_records() {
            "Records".to_owned()
        } else {
            plain_type(&self.field.ty)
        };
        if self.is_option() { format!("Option<{plain}>") } else { plain }
    }

    /// Returns Kafka's default and whether it equals the Rust type's `Default`.
    pub(super) fn default(&self) -> anyhow::Result<(String, bool)> {
        let value = match &self.field.default {
            Some(Value::Null) if self.is_option() => return Ok(("None".to_owned(), true)),
            // Nullable only in versions that Kafka has dropped, so the type is not nullable.
            Some(Value::Null) | None => None,
            Some(Value::String(text)) => Some(text.clone()),
            Some(other) => Some(other.to_string()),
        };
        let (plain, is_rust_default) = self.plain_default(value.as_deref())?;
        // In Kafka, records default to null, not empty.
        if self.field.ty == Type::Records && self.is_option() {
            return Ok(("None".to_owned(), true));
        }
        Ok(if self.is_option() {
            (format!("Some({plain})"), false)
        } else {
            (plain, is_rust_default)
        })
    }

    fn plain_default(&self, value: Option<&str>) -> anyhow::Result<(String, bool)> {
        let is_rust_default = |text: &str| Ok((text.to_owned(), true));
        match (&self.field.ty, value) {
            (Type::Bool, None | Some("false")) => is_rust_default("false"),
            (Type::Bool, Some("true")) => Ok(("true".to_owned(), false)),
            (Type::Float64, None) => is_rust_default("0.0"),
            (
                Type::Int8 | Type::Int16 | Type::Int32 | Type::Int64 | Type::Uint16 | Type::Uint32,
                value,
            ) => {
                let value = value.unwrap_or("0");
                let number = match value.strip_prefix("0x") {
                    Some(hex) => i64::from_str_radix(hex, 16),
                    None => value.parse(),
                }
                .with_context(|| format!("default {value} of {}", self.field.name))?;
                Ok((number.to_string(), number == 0))
            }
            (Type::String, None | Some("")) => is_rust_default("Str::EMPTY"),
            (Type::String, Some(text)) => Ok((format!("Str::from_static({text:?})"), false)),
            (Type::Bytes, None) => is_rust_default("Bytes::new()"),
            (Type::Records, None) if self.is_response_records() => is_rust_default("Records::Null"),
            (Type::Records, None) => is_rust_default("Bytes::new()"),
            (Type::Uuid, None) => is_rust_default("Uuid::ZERO"),
            (Type::Array(_), None) => is_rust_default("Vec::new()"),
            (Type::Struct(name), None) => Ok((format!("{name}::default()"), true)),
            (ty, Some(value)) => bail!("default {value} of {}, a {ty:?}", self.field.name),
        }
    }

    /// Numbers, unlike other types, need no `&` in signatures and comparisons.
    fn is_number(&self) -> bool {
        matches!(
            self.field.ty,
            Type::Bool
                | Type::Int8
                | Type::Int16
                | Type::Uint16
                | Type::Int32
                | Type::Uint32
                | Type::Int64
                | Type::Float64
        )
    }

    /// Returns an expression that is true when the field differs from its default.
    pub(super) fn is_set(&self) -> anyhow::Result<String> {
        let name = self.name();
        let (default, _) = self.default()?;
        Ok(match (&self.field.ty, self.is_option()) {
            (_, true) if default == "None" => format!("self.{name}.is_some()"),
            (_, true) => match self.field.ty {
                Type::Struct(_) => format!("self.{name} != {default}"),
                _ => format!("self.{name}.as_ref().is_none_or(|x| !x.is_empty())"),
            },
            (Type::Bool, _) if default == "false" => format!("self.{name}"),
            (Type::Bool, _) => format!("!self.{name}"),
            (Type::Uuid, _) => format!("!self.{name}.is_zero()"),
            (Type::Records, _) if self.is_response_records() => {
                format!("self.{name} != Records::Null")
            }
            (Type::String | Type::Bytes | Type::Records | Type::Array(_), _)
                if matches!(default.as_str(), "Str::EMPTY" | "Bytes::new()" | "Vec::new()") =>
            {
                format!("!self.{name}.is_empty()")
            }
            _ => format!("self.{name} != {default}"),
        })
    }

    pub(super) fn presence_condition(&self, valid: Versions) -> Condition {
        Condition::new(self.present, valid)
    }

    /// Returns an expression that is true when lengths are compact. It may use the local `flex`.
    fn compact(&self) -> &'static str {
        if self.field.never_flexible {
            return "false";
        }
        match Condition::new(self.message.flexible, self.present) {
            Condition::Always => "true",
            Condition::Never => "false",
            Condition::If(_) => "flex",
        }
    }

    /// Returns an expression that decodes the field from `d`.
    pub(super) fn read(&self) -> String {
        let nullable = Condition::new(self.field.nullable, self.present);
        let compact = self.compact();
        if self.is_response_records() {
            return match nullable {
                Condition::Always => format!("d.nullable_records({compact})?"),
                Condition::Never => format!("d.records({compact})?"),
                Condition::If(condition) => format!(
                    "if {condition} {{ d.nullable_records({compact})? }} else {{ d.records({compact})? }}"
                ),
            };
        }
        let plain = read_plain(&self.field.ty, self.message, compact, self.present);
        let or_null = || match &self.field.ty {
            Type::String => format!("d.nullable_str({compact})?"),
            Type::Bytes | Type::Records => format!("d.nullable_bytes({compact})?"),
            Type::Array(_) => plain.replacen("d.array(", "d.nullable_array(", 1),
            _ => format!("if d.i8()? < 0 {{ None }} else {{ Some({plain}) }}"),
        };
        match nullable {
            Condition::Never => plain,
            Condition::Always => or_null(),
            Condition::If(condition) => {
                format!("if {condition} {{ {} }} else {{ Some({plain}) }}", or_null())
            }
        }
    }

    /// Returns statements that encode the field into `e`.
    pub(super) fn write(&self) -> String {
        let name = self.name();
        let place = format!("self.{name}");
        let compact = self.compact();
        if self.is_response_records() {
            let write = format!("e.nullable_records(&{place}, {compact})?;");
            return match Condition::new(self.field.nullable, self.present) {
                Condition::Always => write,
                condition => format!(
                    "if {place} == Records::Null{} {{ return Err({}); }} {write}",
                    and_not(&condition),
                    self.null_error()
                ),
            };
        }
        if !self.is_option() {
            return write_plain(&self.field.ty, &place, self.is_number(), compact);
        }
        let nullable = Condition::new(self.field.nullable, self.present);
        let check = match &nullable {
            Condition::Always => String::new(),
            condition => format!(
                "if {place}.is_none(){} {{ return Err({}); }} ",
                and_not(condition),
                self.null_error()
            ),
        };
        let write = match &self.field.ty {
            Type::String => format!("e.nullable_str({place}.as_ref(), {compact})?;"),
            Type::Bytes | Type::Records => {
                format!("e.nullable_bytes({place}.as_ref(), {compact})?;")
            }
            Type::Array(_) => format!(
                "match &{place} {{ None => e.null_array({compact}), Some(x) => {{ {} }} }}",
                write_plain(&self.field.ty, "x", true, compact)
            ),
            _ => format!(
                "match &{place} {{ None => e.i8(-1), Some(x) => {{ e.i8(1); {} }} }}",
                write_plain(&self.field.ty, "x", true, compact)
            ),
        };
        format!("{check}{write}")
    }

    fn null_error(&self) -> String {
        format!(
            "EncodeError::Null {{ message: {:?}, field: {:?}, version: v }}",
            self.struct_name, self.field.name
        )
    }

    pub(super) fn unsupported_error(&self) -> String {
        format!(
            "EncodeError::UnsupportedField {{ message: {:?}, field: {:?}, version: v }}",
            self.struct_name, self.field.name
        )
    }
}

fn and_not(condition: &Condition) -> String {
    match condition {
        Condition::Never => String::new(),
        condition => format!(" && !({})", condition.expression()),
    }
}

fn plain_type(ty: &Type) -> String {
    match ty {
        Type::Bool => "bool".to_owned(),
        Type::Int8 => "i8".to_owned(),
        Type::Int16 => "i16".to_owned(),
        Type::Uint16 => "u16".to_owned(),
        Type::Int32 => "i32".to_owned(),
        Type::Uint32 => "u32".to_owned(),
        Type::Int64 => "i64".to_owned(),
        Type::Float64 => "f64".to_owned(),
        Type::Uuid => "Uuid".to_owned(),
        Type::String => "Str".to_owned(),
        Type::Bytes | Type::Records => "Bytes".to_owned(),
        Type::Struct(name) => name.clone(),
        Type::Array(element) => format!("Vec<{}>", plain_type(element)),
    }
}

fn read_plain(ty: &Type, message: &Message, compact: &str, present: Versions) -> String {
    match ty {
        Type::String => format!("d.str({compact})?"),
        Type::Bytes | Type::Records => format!("d.bytes({compact})?"),
        Type::Struct(name) => format!("{name}::read(d, v)?"),
        Type::Array(element) => {
            let min = (present.first..=present.last.min(message.versions.last))
                .map(|v| min_bytes(element, message, v))
                .min()
                .unwrap_or(1)
                .max(1);
            let read = match &**element {
                Type::Struct(name) => format!("|d| {name}::read(d, v)"),
                Type::String => format!("|d| d.str({compact})"),
                Type::Bytes | Type::Records => format!("|d| d.bytes({compact})"),
                Type::Array(_) => {
                    format!("|d| Ok({})", read_plain(element, message, compact, present))
                }
                number => format!("Decoder::{}", plain_type(number).to_lowercase()),
            };
            format!("d.array({compact}, {min}, {read})?")
        }
        number => format!("d.{}()?", plain_type(number).to_lowercase()),
    }
}

fn write_plain(ty: &Type, place: &str, by_value: bool, compact: &str) -> String {
    let reference = if by_value { "" } else { "&" };
    match ty {
        Type::String => format!("e.str({reference}{place}, {compact})?;"),
        Type::Bytes | Type::Records => format!("e.bytes({reference}{place}, {compact})?;"),
        Type::Struct(_) => format!("{place}.write(e, v)?;"),
        Type::Array(element) => {
            let write = match &**element {
                Type::Struct(_) | Type::String | Type::Bytes | Type::Records | Type::Array(_) => {
                    write_plain(element, "x", true, compact)
                }
                number => write_plain(number, "*x", true, compact),
            };
            format!(
                "e.array_len({place}.len(), {compact})?; for x in {reference}{place} {{ {write} }}"
            )
        }
        number => format!("e.{}({place});", plain_type(number).to_lowercase()),
    }
}

/// Returns the minimum encoded size of a value in `version`.
fn min_bytes(ty: &Type, message: &Message, version: i16) -> usize {
    let flexible = message.flexible.contains(version);
    match ty {
        Type::Bool | Type::Int8 => 1,
        Type::Int16 | Type::Uint16 => 2,
        Type::Int32 | Type::Uint32 => 4,
        Type::Int64 | Type::Float64 => 8,
        Type::Uuid => 16,
        Type::String if flexible => 1,
        Type::String => 2,
        Type::Bytes | Type::Records | Type::Array(_) if flexible => 1,
        Type::Bytes | Type::Records | Type::Array(_) => 4,
        Type::Struct(name) => {
            let Some(found) = message.structs.iter().find(|s| s.name == *name) else { return 1 };
            let present = found.fields.iter().filter(|f| {
                f.versions.contains(version) && !f.tagged.is_some_and(|(_, t)| t.contains(version))
            });
            let fields = present.map(|f| match f.ty {
                Type::Struct(_) if f.nullable.contains(version) => 1,
                _ => min_bytes(&f.ty, message, version),
            });
            fields.sum::<usize>() + usize::from(flexible)
        }
    }
}

pub(super) fn snake_case(name: &str) -> String {
    let name = name.replace("KRaft", "Kraft");
    let chars: Vec<char> = name.chars().collect();
    let mut snake = String::new();
    for (i, c) in chars.iter().enumerate() {
        let after_lower = i > 0 && !chars[i - 1].is_ascii_uppercase();
        let before_lower = chars.get(i + 1).is_some_and(char::is_ascii_lowercase);
        if c.is_ascii_uppercase() && i > 0 && (after_lower || before_lower) {
            snake.push('_');
        }
        snake.push(c.to_ascii_lowercase());
    }
    snake
}

#[cfg(test)]
mod tests {
    use super::snake_case;

    #[test]
    fn names_become_snake_case() {
        assert_eq!(snake_case("TopicId"), "topic_id");
        assert_eq!(snake_case("KRaftVersionRecord"), "kraft_version_record");
        assert_eq!(snake_case("group"), "group");
        assert_eq!(snake_case("SCRAMInfo"), "scram_info");
    }
}
