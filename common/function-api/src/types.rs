//! The types of signatures, and their syntax.

use std::fmt;
use std::str::FromStr;

const MAX_DEPTH: usize = 12;
const MAX_PLACES: u16 = 1_000;

/// The type of a parameter or result. Every type also admits null.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Type {
    Bool,
    Int,
    /// An int that the function always receives as a `BigInt`.
    BigInt,
    Double,
    /// With the number of places, if that is fixed.
    Decimal(Option<u16>),
    String,
    Bytes,
    Timestamp,
    List(Box<Type>),
    /// Keys are strings.
    Map(Box<Type>),
    Record(Vec<(String, Type)>),
    Dyn,
}

impl Type {
    /// Returns the type of a list's elements or a map's values, or else `dyn`.
    pub fn element(&self) -> &Type {
        match self {
            Type::List(element) | Type::Map(element) => element,
            _ => &Type::Dyn,
        }
    }

    /// Returns the type of a field of a record or map, or else `dyn`.
    pub fn field(&self, name: &str) -> &Type {
        let Type::Record(fields) = self else { return self.element() };
        fields.iter().find(|(field, _)| field == name).map_or(&Type::Dyn, |(_, ty)| ty)
    }

    /// Returns whether `test` holds for any scalar type within this one.
    pub fn any(&self, test: fn(&Type) -> bool) -> bool {
        match self {
            Type::List(element) | Type::Map(element) => element.any(test),
            Type::Record(fields) => fields.iter().any(|(_, ty)| ty.any(test)),
            scalar => test(scalar),
        }
    }
}

/// Streams hashes this text in its manifests, so it must not change.
impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Type::Bool => f.write_str("bool"),
            Type::Int => f.write_str("int"),
            Type::BigInt => f.write_str("bigint"),
            Type::Double => f.write_str("double"),
            Type::Decimal(None) => f.write_str("decimal"),
            Type::Decimal(Some(places)) => write!(f, "decimal({places})"),
            Type::String => f.write_str("string"),
            Type::Bytes => f.write_str("bytes"),
            Type::Timestamp => f.write_str("timestamp"),
            Type::List(element) => write!(f, "list({element})"),
            Type::Map(value) => write!(f, "map(string, {value})"),
            Type::Record(fields) => {
                let fields: Vec<_> =
                    fields.iter().map(|(name, ty)| format!("{name}: {ty}")).collect();
                write!(f, "{{{}}}", fields.join(", "))
            }
            Type::Dyn => f.write_str("dyn"),
        }
    }
}

/// Text that is not a type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TypeError {
    #[error(
        "unknown type `{0}`; use bool, int, bigint, double, decimal, decimal(PLACES), string, \
         bytes, timestamp, dyn, list(TYPE), map(string, TYPE) or {{NAME: TYPE, …}}"
    )]
    Unknown(String),
    #[error("invalid type: expected `{expected}` after `{after}`")]
    Expected { expected: &'static str, after: String },
    #[error("unexpected `{0}` after the type")]
    Trailing(String),
    #[error("the field name `{0}` is repeated or is not an identifier")]
    Field(String),
    #[error("a decimal has 0 to {MAX_PLACES} places, as in decimal(2)")]
    Places,
    #[error("the type is nested deeper than {MAX_DEPTH} levels; use dyn for its inner parts")]
    Depth,
}

impl FromStr for Type {
    type Err = TypeError;

    fn from_str(text: &str) -> Result<Type, TypeError> {
        let mut parser = Parser { text, rest: text };
        let ty = parser.parse(0)?;
        match parser.rest.trim() {
            "" => Ok(ty),
            rest => Err(TypeError::Trailing(rest.to_owned())),
        }
    }
}

/// Returns whether `name` has only ASCII letters, digits and underscores, and no leading digit.
pub fn is_identifier(name: &str) -> bool {
    name.starts_with(|c: char| !c.is_ascii_digit()) && name.chars().all(is_word_character)
}

fn is_word_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

struct Parser<'a> {
    text: &'a str,
    rest: &'a str,
}

impl<'a> Parser<'a> {
    fn parse(&mut self, depth: usize) -> Result<Type, TypeError> {
        if depth > MAX_DEPTH {
            return Err(TypeError::Depth);
        }
        if self.accept("{") {
            return self.record(depth);
        }
        Ok(match self.word() {
            "bool" => Type::Bool,
            "int" => Type::Int,
            "bigint" => Type::BigInt,
            "double" => Type::Double,
            "decimal" => Type::Decimal(self.places()?),
            "string" => Type::String,
            "bytes" => Type::Bytes,
            "timestamp" => Type::Timestamp,
            "dyn" => Type::Dyn,
            "list" => Type::List(self.element(&["("], depth)?),
            "map" => Type::Map(self.element(&["(", "string", ","], depth)?),
            other => return Err(TypeError::Unknown(other.to_owned())),
        })
    }

    fn places(&mut self) -> Result<Option<u16>, TypeError> {
        if !self.accept("(") {
            return Ok(None);
        }
        match self.word().parse() {
            Ok(places @ ..=MAX_PLACES) if self.accept(")") => Ok(Some(places)),
            _ => Err(TypeError::Places),
        }
    }

    fn element(&mut self, opening: &[&'static str], depth: usize) -> Result<Box<Type>, TypeError> {
        opening.iter().try_for_each(|token| self.expect(token))?;
        let element = self.parse(depth + 1)?;
        self.expect(")")?;
        Ok(Box::new(element))
    }

    fn record(&mut self, depth: usize) -> Result<Type, TypeError> {
        let mut fields = Vec::new();
        loop {
            let name = self.word();
            if !is_identifier(name) || fields.iter().any(|(other, _)| other == name) {
                return Err(TypeError::Field(name.to_owned()));
            }
            self.expect(":")?;
            fields.push((name.to_owned(), self.parse(depth + 1)?));
            if !self.accept(",") {
                self.expect("}")?;
                return Ok(Type::Record(fields));
            }
        }
    }

    fn word(&mut self) -> &'a str {
        let start = self.rest.trim_start();
        self.rest = start.trim_start_matches(is_word_character);
        &start[..start.len() - self.rest.len()]
    }

    fn accept(&mut self, token: &str) -> bool {
        let Some(rest) = self.rest.trim_start().strip_prefix(token) else { return false };
        self.rest = rest;
        true
    }

    fn expect(&mut self, token: &'static str) -> Result<(), TypeError> {
        if self.accept(token) {
            return Ok(());
        }
        let after = self.text[..self.text.len() - self.rest.len()].to_owned();
        Err(TypeError::Expected { expected: token, after })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: &str = "{a: list(bool), b: map(string, {c: int, d: bigint}), e: double, f: decimal, \
                       g: decimal(2), h: string, i: bytes, j: timestamp, k: dyn}";

    #[test]
    fn accepted_mutations_round_trip() {
        assert_eq!(ALL.parse::<Type>().unwrap().to_string(), ALL);
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..5_000 {
            let mut text = ALL.to_owned();
            let start = rng.usize(..text.len());
            let end = text.len().min(start + rng.usize(..12));
            text.replace_range(start..end, rng.choice(["", " ", "é", "{", ")", ",", "9"]).unwrap());
            if let Ok(ty) = text.parse::<Type>() {
                assert_eq!(ty.to_string().parse(), Ok(ty), "{text}");
            }
        }
    }

    #[test]
    fn explains_invalid_types() {
        for (text, message) in [
            ("number", "unknown type `number`"),
            ("map(int)", "expected `string` after `map(`"),
            ("int[]", "unexpected `[]`"),
            ("{a: int, a: int}", "`a` is repeated"),
            ("decimal(10, 2)", "as in decimal(2)"),
            (&"list(".repeat(10_000), "nested deeper"),
        ] {
            let error = text.parse::<Type>().unwrap_err().to_string();
            assert!(error.contains(message), "{error}");
        }
    }
}
