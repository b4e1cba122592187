//! JSON, with an object for each row.

use std::collections::HashSet;
use std::fmt::Write as _;

use sql_types::{Datum, Error, Field, Jsonb, Result, Type, Zone, text};

/// Writes rows as JSON objects, one per line.
///
/// Values are those of `to_jsonb`: numbers keep every digit, `NaN` and the infinities are strings,
/// and times follow ISO 8601. Members are in the order of the columns. A repeated name gets a
/// suffix, as in `id`, `id_2`, because most parsers keep only one member of each name.
#[derive(Debug)]
pub struct JsonWriter {
    members: Vec<Member>,
    zone: Zone,
    is_array: bool,
    has_rows: bool,
}

#[derive(Debug)]
struct Member {
    /// The name, as a JSON string.
    key: String,
    shape: Shape,
}

/// A type, with the keys of its records prepared.
#[derive(Debug)]
enum Shape {
    Scalar(Type),
    Array(Box<Shape>),
    Object(Vec<Member>),
}

impl JsonWriter {
    /// Returns a writer of JSON Lines.
    pub fn lines(columns: &[Field], zone: &Zone) -> Self {
        Self { members: members(columns), zone: zone.clone(), is_array: false, has_rows: false }
    }

    /// Returns a writer of one array, which is valid JSON only after [`Self::finish`].
    pub fn array(columns: &[Field], zone: &Zone) -> Self {
        Self { is_array: true, ..Self::lines(columns, zone) }
    }

    /// Appends the object of a row.
    pub fn write_row(&mut self, row: &[Datum], out: &mut String) -> Result<()> {
        crate::write_atomically(out, |out| {
            if self.is_array {
                out.push_str(if self.has_rows { ",\n" } else { "[\n" });
            }
            self.write_object(row, &self.members, out)?;
            if !self.is_array {
                out.push('\n');
            }
            Ok(())
        })?;
        self.has_rows = true;
        Ok(())
    }

    /// Appends the end of the output. Omit it if the query fails, so the array is incomplete.
    pub fn finish(&self, out: &mut String) {
        if self.is_array {
            out.push_str(if self.has_rows { "\n]\n" } else { "[]\n" });
        }
    }

    fn write_object(&self, values: &[Datum], members: &[Member], out: &mut String) -> Result<()> {
        if values.len() != members.len() {
            return Err(Error::internal("a row does not have one value for each column"));
        }
        out.push('{');
        for (index, (value, member)) in values.iter().zip(members).enumerate() {
            if index > 0 {
                out.push_str(", ");
            }
            out.push_str(&member.key);
            out.push_str(": ");
            self.write_value(value, &member.shape, out)?;
        }
        out.push('}');
        Ok(())
    }

    fn write_value(&self, value: &Datum, shape: &Shape, out: &mut String) -> Result<()> {
        match (value, shape) {
            (Datum::Null, _) => out.push_str("null"),
            // `jsonb` has no negative zero, and would spell out 1e+300.
            (Datum::Float4(float), _) if float.is_finite() => text::write(value, &self.zone, out)?,
            (Datum::Float8(float), _) if float.is_finite() => text::write(value, &self.zone, out)?,
            (Datum::Record(values), Shape::Object(members)) => {
                self.write_object(values, members, out)?;
            }
            (Datum::Array(elements), Shape::Array(shape)) => {
                out.push('[');
                for (index, element) in elements.iter().enumerate() {
                    if index > 0 {
                        out.push_str(", ");
                    }
                    self.write_value(element, shape, out)?;
                }
                out.push(']');
            }
            (_, Shape::Scalar(ty)) => {
                let json = Jsonb::from_datum(value, ty, &self.zone)?;
                write!(out, "{json}").map_err(Error::internal)?;
            }
            _ => return Err(Error::internal("a value does not have the type of its column")),
        }
        Ok(())
    }
}

impl Shape {
    fn of(ty: &Type) -> Self {
        match ty {
            Type::Array(element) => Self::Array(Box::new(Self::of(element))),
            Type::Record(fields) => Self::Object(members(fields)),
            _ => Self::Scalar(ty.clone()),
        }
    }
}

/// Returns members with distinct keys. A suffix never takes the name of another field.
fn members(fields: &[Field]) -> Vec<Member> {
    let mut taken: HashSet<String> = fields.iter().map(|field| field.name.clone()).collect();
    let mut seen = HashSet::new();
    let mut members = Vec::with_capacity(fields.len());
    for field in fields {
        let mut name = field.name.clone();
        if !seen.insert(&field.name) {
            let mut suffix = 2;
            while !taken.insert(name.clone()) {
                name = format!("{}_{suffix}", field.name);
                suffix += 1;
            }
        }
        members.push(Member { key: Jsonb::string(name).to_string(), shape: Shape::of(&field.ty) });
    }
    members
}
