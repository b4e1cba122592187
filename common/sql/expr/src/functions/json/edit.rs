//! Returns modified copies of values. A copy shares the unchanged parts with the original.

use std::collections::HashSet;
use std::slice;

use sql_types::jsonb::Value;
use sql_types::{Datum, Error, Jsonb, Result, SqlState, Text, Type};

use super::{parse_index, position, wrong_kind};
use crate::Args;
use crate::functions::{BOOL, INT4, JSONB, TEXT, array_of};
use crate::table::Category;

pub(super) fn register(category: &mut Category) {
    let texts = || array_of(Type::Text);
    category
        .add("||", "Merges two objects, or concatenates two values as arrays.")
        .example(r#"'{"a": 1, "b": 2}'::jsonb || '{"b": 3}'"#, r#"{"a": 1, "b": 3}"#)
        .scalar(&[JSONB, JSONB], JSONB, concatenate);
    category
        .add("-", "Deletes keys from an object, or strings or an index from an array.")
        .example(r#"'{"a": 1, "b": 2}'::jsonb - 'a'"#, r#"{"b": 2}"#)
        .scalar(&[JSONB, TEXT], JSONB, |args| delete_keys(args[0], slice::from_ref(args[1])))
        .scalar(&[JSONB, texts()], JSONB, |args| delete_keys(args[0], args[1].as_array()?))
        .scalar(&[JSONB, INT4], JSONB, delete_index);
    category
        .add("#-", "Deletes the value at a path.")
        .example(r#"'{"a": [1, 2]}'::jsonb #- '{a,0}'"#, r#"{"a": [2]}"#)
        .scalar(&[JSONB, texts()], JSONB, |args| Edit::Delete.apply_to_root(args[0], args[1]));
    category
        .add("jsonb_set", "Sets the value at a path; with `false`, only if it already exists.")
        .example(r#"jsonb_set('{"a": [1, 2]}', '{a,0}', '9')"#, r#"{"a": [9, 2]}"#)
        .scalar(&[JSONB, texts(), JSONB], JSONB, set)
        .scalar(&[JSONB, texts(), JSONB, BOOL], JSONB, set);
    category
        .add("jsonb_insert", "Inserts a value before the path; with `true`, after it.")
        .example("jsonb_insert('[1, 2]', '{1}', '9')", "[1, 9, 2]")
        .scalar(&[JSONB, texts(), JSONB], JSONB, insert)
        .scalar(&[JSONB, texts(), JSONB, BOOL], JSONB, insert);
    category
        .add("jsonb_strip_nulls", "Deletes the fields whose value is null, at every level.")
        .example(r#"jsonb_strip_nulls('[null, {"a": null}]')"#, "[null, {}]")
        .scalar(&[JSONB], JSONB, |args| Ok(strip_nulls(args[0].as_jsonb()?)?.into()));
}

fn concatenate(args: Args<'_>) -> Result<Datum> {
    let left = args[0].as_jsonb()?;
    let right = args[1].as_jsonb()?;
    let result = match (left.value(), right.value()) {
        (Value::Object(left), Value::Object(right)) => {
            Jsonb::object([&left[..], &right[..]].concat())
        }
        _ => Jsonb::array([as_elements(left), as_elements(right)].concat()),
    };
    result.map(Datum::Jsonb)
}

fn as_elements(value: &Jsonb) -> &[Jsonb] {
    match value.value() {
        Value::Array(elements) => elements,
        _ => slice::from_ref(value),
    }
}

fn delete_keys(target: &Datum, keys: &[Datum]) -> Result<Datum> {
    let target = target.as_jsonb()?;
    let keys: HashSet<_> = keys.iter().filter_map(|key| key.as_text().ok()).collect();
    let result = match target.value() {
        Value::Object(members) => {
            let kept = members.iter().filter(|(key, _)| !keys.contains(key.as_str()));
            Jsonb::object(kept.cloned().collect())
        }
        Value::Array(elements) => {
            let kept = elements
                .iter()
                .filter(|item| item.as_str().is_none_or(|text| !keys.contains(text)));
            Jsonb::array(kept.cloned().collect())
        }
        _ => Err(wrong_kind("delete from", target)),
    };
    result.map(Datum::Jsonb)
}

fn delete_index(args: Args<'_>) -> Result<Datum> {
    let target = args[0].as_jsonb()?;
    let Value::Array(elements) = target.value() else {
        return Err(wrong_kind("delete an index from", target));
    };
    Edit::Delete.apply_to_array(elements, args[1].as_int4()?, &[]).map(Datum::Jsonb)
}

fn set(args: Args<'_>) -> Result<Datum> {
    let value = args[2].as_jsonb()?;
    let creates = args.get(3).map_or(Ok(true), |flag| flag.as_bool())?;
    let edit = if creates { Edit::Set(value) } else { Edit::Replace(value) };
    edit.apply_to_root(args[0], args[1])
}

fn insert(args: Args<'_>) -> Result<Datum> {
    let value = args[2].as_jsonb()?;
    let is_after = args.get(3).map_or(Ok(false), |flag| flag.as_bool())?;
    Edit::Insert { value, is_after }.apply_to_root(args[0], args[1])
}

fn strip_nulls(value: &Jsonb) -> Result<Jsonb> {
    match value.value() {
        Value::Array(elements) => {
            Jsonb::array(elements.iter().map(strip_nulls).collect::<Result<_>>()?)
        }
        Value::Object(members) => {
            let mut kept = Vec::with_capacity(members.len());
            for (key, value) in members.iter().filter(|(_, value)| !value.is_null()) {
                kept.push((key.clone(), strip_nulls(value)?));
            }
            Jsonb::object(kept)
        }
        _ => Ok(value.clone()),
    }
}

/// A change at the last step of a path. If an earlier step is missing, nothing changes.
#[derive(Clone, Copy)]
enum Edit<'a> {
    Delete,
    /// Replaces an existing value.
    Replace(&'a Jsonb),
    /// Replaces or creates a value.
    Set(&'a Jsonb),
    Insert {
        value: &'a Jsonb,
        is_after: bool,
    },
}

impl<'a> Edit<'a> {
    /// Returns the value to add if the last step is missing.
    fn created(self) -> Option<&'a Jsonb> {
        match self {
            Self::Delete | Self::Replace(_) => None,
            Self::Set(value) | Self::Insert { value, .. } => Some(value),
        }
    }

    fn apply_to_root(self, root: &Datum, path: &Datum) -> Result<Datum> {
        let target = root.as_jsonb()?;
        let is_empty = match target.value() {
            Value::Array(elements) => elements.is_empty(),
            Value::Object(members) => members.is_empty(),
            _ => return Err(wrong_kind("change a path in", target)),
        };
        // PostgreSQL does not validate the path in this case.
        if is_empty && self.created().is_none() {
            return Ok(root.clone());
        }
        self.apply(target, path.as_array()?).map(Datum::Jsonb)
    }

    fn apply(self, target: &Jsonb, path: &[Datum]) -> Result<Jsonb> {
        let Some((step, rest)) = path.split_first() else { return Ok(target.clone()) };
        if step.is_null() {
            return Err(Error::new(SqlState::NullValueNotAllowed, "a path element is null"));
        }
        let step = step.as_text()?;
        match target.value() {
            Value::Object(members) => self.apply_to_object(members, step, rest),
            Value::Array(elements) => {
                let index = parse_index(step).ok_or_else(|| {
                    let message = "a path element for an array is not an integer";
                    Error::new(SqlState::InvalidTextRepresentation, message).with_value(step)
                })?;
                self.apply_to_array(elements, index, rest)
            }
            _ => Ok(target.clone()),
        }
    }

    fn apply_to_object(
        self,
        members: &[(Text, Jsonb)],
        key: &str,
        rest: &[Datum],
    ) -> Result<Jsonb> {
        let mut members = members.to_vec();
        let Some(found) = members.iter().position(|(other, _)| other.as_str() == key) else {
            if rest.is_empty()
                && let Some(value) = self.created()
            {
                members.push((key.into(), value.clone()));
            }
            return Jsonb::object(members);
        };
        match self {
            _ if !rest.is_empty() => members[found].1 = self.apply(&members[found].1, rest)?,
            Self::Delete => {
                members.remove(found);
            }
            Self::Replace(value) | Self::Set(value) => members[found].1 = value.clone(),
            Self::Insert { .. } => {
                let error =
                    Error::new(SqlState::InvalidParameterValue, "cannot replace existing key");
                return Err(error.with_hint("use jsonb_set").with_value(key));
            }
        }
        Jsonb::object(members)
    }

    fn apply_to_array(self, elements: &[Jsonb], index: i32, rest: &[Datum]) -> Result<Jsonb> {
        let mut elements = elements.to_vec();
        let Some(found) = position(index, elements.len()) else {
            if rest.is_empty()
                && let Some(value) = self.created()
            {
                let nearest_end = if index < 0 { 0 } else { elements.len() };
                elements.insert(nearest_end, value.clone());
            }
            return Jsonb::array(elements);
        };
        match self {
            _ if !rest.is_empty() => elements[found] = self.apply(&elements[found], rest)?,
            Self::Delete => {
                elements.remove(found);
            }
            Self::Replace(value) | Self::Set(value) => elements[found] = value.clone(),
            Self::Insert { value, is_after } => {
                elements.insert(found + usize::from(is_after), value.clone());
            }
        }
        Jsonb::array(elements)
    }
}
