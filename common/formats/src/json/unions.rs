//! Infers the union member of an untagged JSON value.

use std::cmp::Reverse;

use connect_api::{Type, Value};

use super::ENUM;
use super::decode::{Read, ReadPlan, Step};
use super::primitives::Payload;
use super::text::{ARRAY, OBJECT, Text};
use crate::format::FormatError;
use crate::recursion;

/// Rescanning this many bytes counts as one value, which bounds the time for nested unions.
const BYTES_PER_VALUE: usize = 64;

/// Quality of a shallow match between a value and a member, best last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Score {
    /// A struct that covers only this many of the object's keys.
    Keys(usize),
    /// A map, which holds any key, or bytes: any string may happen to be Base64.
    Possible,
    Exact,
}

/// Returns the index of the best member that can decode the value, and the result.
pub(super) fn read(
    members: &[ReadPlan],
    text: Text<'_>,
    payload: &Payload<'_>,
) -> Read<(usize, Value)> {
    let mut first_error = None;
    for (_, at) in ranked(members, text, payload)? {
        match members[at].read(text, payload) {
            Ok(value) => return Ok((at, value)),
            Err(error) if recursion::is_too_shallow(&error) => return Err(error),
            Err(error) => first_error = first_error.or(Some(error)),
        }
        payload.budget.take(1 + text.0.len() / BYTES_PER_VALUE)?;
    }
    let none = || FormatError::data(format!("{} fits no member of the union", text.kind()));
    Err(first_error.unwrap_or_else(none))
}

/// Returns the scores and indexes of candidate members, best first.
fn ranked(
    members: &[ReadPlan],
    text: Text<'_>,
    payload: &Payload<'_>,
) -> Read<Vec<(Score, usize)>> {
    payload.budget.take_sparse(members.len())?;
    let mut ranked = Vec::new();
    for (at, member) in members.iter().enumerate() {
        ranked.extend(score(member, text, payload)?.map(|score| (score, at)));
    }
    ranked.sort_by_key(|(score, _)| Reverse(*score));
    Ok(ranked)
}

fn score(member: &ReadPlan, text: Text<'_>, payload: &Payload<'_>) -> Read<Option<Score>> {
    Ok(match &member.step {
        Step::Primitive if excludes(member, text) || member.read(text, payload).is_err() => None,
        Step::Primitive if member.schema.type_() == Type::Bytes => Some(Score::Possible),
        Step::Primitive => Some(Score::Exact),
        Step::Array(_) | Step::Pairs(_) => (text.kind() == ARRAY).then_some(Score::Possible),
        Step::Union(members) => ranked(members, text, payload)?.first().map(|(score, _)| *score),
        Step::Placeholder if matches!(text.kind(), ARRAY | OBJECT) => {
            return Err(recursion::too_shallow());
        }
        Step::Placeholder => None,
        Step::AnyValue => Some(Score::Possible),
        _ if text.kind() != OBJECT => None,
        Step::Object(_) | Step::AnyObject => Some(Score::Possible),
        Step::Struct { fields, places, .. } => {
            payload.budget.take(text.0.len() / BYTES_PER_VALUE)?;
            let (given, mut known) = (text.members()?, 0);
            for (key, value) in &given {
                match places.get(&*key.string()?) {
                    Some(site) if excludes(&fields[*site], *value) => return Ok(None),
                    Some(_) => known += 1,
                    None => {}
                }
            }
            Some(if known > 0 && known == given.len() { Score::Exact } else { Score::Keys(known) })
        }
    })
}

/// Whether the value is a string that the `enum` or `const` of a schema does not have.
fn excludes(reading: &ReadPlan, text: Text<'_>) -> bool {
    let parameters = reading.schema.parameters();
    parameters.contains_key(ENUM)
        && text.string().is_ok_and(|symbol| !parameters.contains_key(&format!("{ENUM}.{symbol}")))
}
