//! Reads a document in one pass, and converts only the members that views use.
//!
//! If an object repeats a name, the last value counts, as in `jsonb`.

use connect_api::base64;
use sql_types::{Datum, Error, Jsonb, Result, Type, text};

use super::cursor::{Cursor, members};
use super::plan::{ObjectPlan, Parts, ValuePlan};
use crate::connect::ambiguous_name;
use crate::logical::{self, Logical};
use crate::scalar::{Scalar, Settings};
use crate::{in_column, in_field, invalid_data};

/// The buffers that readers reuse.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scratch {
    unescaped: String,
    /// A stack with the inexact matches of the open objects.
    inexact: Vec<InexactMatch>,
}

/// A member whose name equals a column's only if case is ignored.
#[derive(Clone, Copy, Debug)]
struct InexactMatch {
    member: usize,
    /// The offset of the value in the document.
    offset: usize,
}

/// Adds the name of a column or a field to an error.
type Locate = fn(&str, Error) -> Error;

#[derive(Debug)]
pub(crate) struct Reader<'a> {
    cursor: Cursor<'a>,
    settings: &'a Settings,
    scratch: &'a mut Scratch,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(text: &'a str, settings: &'a Settings, scratch: &'a mut Scratch) -> Self {
        scratch.inexact.clear();
        Self { cursor: Cursor::new(text), settings, scratch }
    }

    /// Fills the slots of the columns that the document has. They must be empty.
    #[inline]
    pub(crate) fn read_row(mut self, plan: &ObjectPlan, row: &mut [Option<Datum>]) -> Result<()> {
        if self.cursor.peek()? != b'{' {
            let text = self.cursor.value()?;
            self.cursor.finish()?;
            let hint = "to read it as one column, use INCLUDE value";
            let error = invalid_data("the JSON is not an object");
            return Err(error.with_hint(hint).with_value(text));
        }
        self.object(plan, row, in_column)?;
        self.cursor.finish()
    }

    /// Reads the document as one value.
    pub(crate) fn read_value(mut self, plan: &ValuePlan) -> Result<Datum> {
        let value = self.value(plan)?;
        self.cursor.finish()?;
        Ok(value)
    }

    fn object(
        &mut self,
        plan: &ObjectPlan,
        row: &mut [Option<Datum>],
        locate: Locate,
    ) -> Result<()> {
        let first_inexact = self.scratch.inexact.len();
        self.cursor.open()?;
        let mut is_first = true;
        // Members usually have the order of the columns.
        let mut expected = 0;
        while self.cursor.has_item(b'}', is_first)? {
            is_first = false;
            let index = match plan.members.get(expected) {
                Some(member) if self.cursor.eat(&member.label) => Some(expected),
                _ => self.find_member(plan)?,
            };
            let Some(index) = index else {
                self.cursor.skip()?;
                continue;
            };
            expected = index + 1;
            let member = &plan.members[index];
            match member.slot {
                Some(slot) => row[slot] = Some(self.member(&member.value, locate)?),
                None => self.cursor.skip()?,
            }
        }
        if self.scratch.inexact.len() > first_inexact {
            self.read_inexact(plan, first_inexact, row, locate)?;
        }
        Ok(())
    }

    /// Consumes a name, and returns the index of the column that has exactly that name. If there is
    /// none, it notes the inexact matches.
    #[inline]
    fn find_member(&mut self, plan: &ObjectPlan) -> Result<Option<usize>> {
        let name = self.cursor.name(&mut self.scratch.unescaped)?;
        let exact = plan.candidates(name).find(|(_, member)| member.value.field.name == name);
        if let Some((index, _)) = exact {
            return Ok(Some(index));
        }
        let offset = self.cursor.offset();
        for (index, member) in plan.candidates(name) {
            if member.slot.is_some() && member.value.field.name.eq_ignore_ascii_case(name) {
                self.scratch.inexact.push(InexactMatch { member: index, offset });
            }
        }
        Ok(None)
    }

    /// Returns to the inexact matches of the columns that the object has no exact name for.
    fn read_inexact(
        &mut self,
        plan: &ObjectPlan,
        first: usize,
        row: &mut [Option<Datum>],
        locate: Locate,
    ) -> Result<()> {
        let end = self.cursor.offset();
        while self.scratch.inexact.len() > first
            && let Some(found) = self.scratch.inexact.pop()
        {
            let member = &plan.members[found.member];
            let Some(slot) = member.slot.filter(|slot| row[*slot].is_none()) else { continue };
            let others = &self.scratch.inexact[first..];
            if member.has_twin || others.iter().any(|other| other.member == found.member) {
                return Err(locate(&member.value.field.name, ambiguous_name()));
            }
            self.cursor.seek(found.offset);
            row[slot] = Some(self.member(&member.value, locate)?);
        }
        self.cursor.seek(end);
        Ok(())
    }

    #[inline(always)]
    fn member(&mut self, plan: &ValuePlan, locate: Locate) -> Result<Datum> {
        self.value(plan).map_err(|error| locate(&plan.field.name, error))
    }

    /// It is always inlined, because returning a value costs as much as reading a short one.
    #[inline(always)]
    fn value(&mut self, plan: &ValuePlan) -> Result<Datum> {
        let scalar = Scalar { ty: &plan.field.ty, logical: plan.logical, settings: self.settings };
        let first = self.cursor.peek()?;
        let value = match first {
            b'"' if matches!(scalar.ty, Type::Text | Type::Varchar)
                && matches!(scalar.logical, Logical::Plain) =>
            {
                Datum::from(self.cursor.string(&mut self.scratch.unescaped)?)
            }
            b'1'..=b'9' if !matches!(scalar.ty, Type::Jsonb) => match self.cursor.short_integer() {
                Some(number) => scalar.integer(number)?,
                None => scalar.digits(self.cursor.value()?)?,
            },
            _ => self.other_value(first, plan, scalar)?,
        };
        self.settings.constrain(value, &plan.field)
    }

    /// Reads the values that have no fast path. `first` is the first byte.
    #[inline(never)]
    fn other_value(&mut self, first: u8, plan: &ValuePlan, scalar: Scalar<'_>) -> Result<Datum> {
        let has_json_in_string = plan.logical == Logical::Json || self.settings.has_json_in_strings;
        match (first, &plan.parts) {
            (b'n', _) => self.cursor.skip().map(|()| Datum::Null),
            (b'"', _) if *scalar.ty != Type::Jsonb || has_json_in_string => {
                let text = self.cursor.string(&mut self.scratch.unescaped)?;
                if self.settings.has_base64_decimals && !plan.has_schema {
                    reject_ambiguous_number(text, scalar.ty)?;
                }
                string(text, scalar)
            }
            (b'{', _) if plan.logical == Logical::VariableDecimal => {
                variable_decimal(self.cursor.value()?, scalar)
            }
            (b'[', Parts::Items(item)) => self.array(item),
            (b'{', Parts::Members(object)) => {
                let mut values = vec![None; object.members.len()];
                self.object(object, &mut values, in_field)?;
                Ok(Datum::Record(values.into_iter().map(Option::unwrap_or_default).collect()))
            }
            _ => {
                let text = self.cursor.value()?;
                match (first, scalar.ty) {
                    (_, Type::Jsonb) => Jsonb::parse(text).map(Datum::Jsonb),
                    (b'-' | b'0'..=b'9', _) => scalar.digits(text),
                    (b't' | b'f', Type::Bool) => Ok(Datum::Bool(first == b't')),
                    (_, Type::Text | Type::Varchar | Type::Char) => scalar.text(text),
                    (b'[', _) => Err(scalar.mismatch("an array").with_value(text)),
                    (b'{', _) => Err(scalar.mismatch("an object").with_value(text)),
                    _ => Err(scalar.mismatch("a boolean").with_value(text)),
                }
            }
        }
    }

    fn array(&mut self, item: &ValuePlan) -> Result<Datum> {
        self.cursor.open()?;
        let mut items = Vec::new();
        while self.cursor.has_item(b']', items.is_empty())? {
            text::check_size(size_of_val(items.as_slice()))?;
            items.push(self.value(item)?);
        }
        Ok(Datum::Array(items.into()))
    }
}

fn string(text: &str, scalar: Scalar<'_>) -> Result<Datum> {
    match (scalar.ty, scalar.logical) {
        (_, Logical::Decimal(_)) => scalar.bytes(&decode_base64(text)?),
        // Base64 has no backslash, so PostgreSQL's notation cannot be mistaken for it.
        (Type::Bytea, _) if !text.starts_with("\\x") => decode_base64(text).map(Datum::from),
        (Type::Numeric, _) => scalar.text(text).map_err(|error| {
            if error.hint().is_some() || base64::decode(text).is_none() {
                return error;
            }
            error.with_hint(
                "a decimal in Base64 needs a schema: set schemas.enable=true or \
                 decimal.format=NUMERIC in the connector's converter",
            )
        }),
        _ => scalar.text(text),
    }
}

/// Rejects a number that could also be a decimal in Base64. For example, `+123` encodes −3036.89.
fn reject_ambiguous_number(text: &str, ty: &Type) -> Result<()> {
    let is_number = matches!(
        ty,
        Type::Int2 | Type::Int4 | Type::Int8 | Type::Float4 | Type::Float8 | Type::Numeric
    );
    // `Infinity` is also Base64, but it is how JSON has that floating-point value.
    let is_ambiguous = is_number
        && text.len().is_multiple_of(4)
        && text.starts_with(|c: char| c == '+' || c.is_ascii_digit())
        && base64::decode(text).is_some();
    if !is_ambiguous {
        return Ok(());
    }
    let hint = "set schemas.enable=true or decimal.format=NUMERIC in the connector's converter; \
                if the connector writes decimals as text, set WITH ('decimal.handling.mode' = 'string')";
    Err(invalid_data("the string may be a decimal in Base64").with_hint(hint).with_value(text))
}

fn decode_base64(text: &str) -> Result<Vec<u8>> {
    base64::decode(text).ok_or_else(|| invalid_data("the string is not Base64").with_value(text))
}

fn variable_decimal(object: &str, scalar: Scalar<'_>) -> Result<Datum> {
    let [scale, value] = members(object, ["scale", "value"])?;
    let Some((scale, value)) = scale.and_then(|digits| digits.parse().ok()).zip(value) else {
        return Err(invalid_data("a decimal lacks its scale or its value").with_value(object));
    };
    let unscaled = decode_base64(Cursor::new(value).string(&mut String::new())?)?;
    scalar.numeric(logical::decimal(&unscaled, scale)?)
}
