//! Compares a record's document with a stored one.
//!
//! With synthetic `_source`, as in logsdb mode, the server rebuilds a document from its indexed
//! values. It sorts fields, nests dotted names, unwraps single-item arrays, omits empty values and
//! formats each value according to its mapping.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use serde_json::{Map, Value as Json};

/// The server's default limit of object depth. Dots in deeper names are not expanded.
const MAX_DEPTH: usize = 20;

/// Returns whether both documents have the same content.
pub(crate) fn is_same(own: &Json, stored: &Json) -> bool {
    own == stored || equals(&normalize(own, 0), &normalize(stored, 0))
}

/// Returns whether the stored document came from a different record. An ingest pipeline, or the
/// mapping's `_source`, may have added and removed fields at any depth.
pub(crate) fn is_different_record(own: &Json, stored: &Json) -> bool {
    let (own, stored) = (&normalize(own, 0), &normalize(stored, 0));
    let has_fields = own.as_object().is_some_and(|own| !own.is_empty());
    has_fields
        && stored.is_object()
        && !equals(own, stored)
        && compare_common_fields(own, stored) != Some(true)
}

fn normalize(json: &Json, depth: usize) -> Json {
    match json {
        Json::Array(items) if items.len() == 1 => normalize(&items[0], depth),
        Json::Array(items) => items.iter().map(|item| normalize(item, depth)).collect(),
        Json::Object(members) => {
            let mut object = Map::new();
            members.iter().for_each(|(name, member)| insert(&mut object, name, member, depth));
            object.into()
        }
        scalar => scalar.clone(),
    }
}

fn insert(object: &mut Map<String, Json>, name: &str, value: &Json, depth: usize) {
    if let Some((outer, inner)) = name.split_once('.').filter(|_| depth < MAX_DEPTH)
        && let Json::Object(outer) = object.entry(outer).or_insert_with(|| Map::new().into())
    {
        return insert(outer, inner, value, depth + 1);
    }
    match (object.entry(name).or_insert(Json::Null), value) {
        (Json::Object(known), Json::Object(members)) => {
            members.iter().for_each(|(name, member)| insert(known, name, member, depth + 1));
        }
        (unset @ Json::Null, _) => *unset = normalize(value, depth + 1),
        (known, _) => *known = vec![known.take(), normalize(value, depth + 1)].into(),
    }
}

fn equals(own: &Json, stored: &Json) -> bool {
    match (own, stored) {
        (Json::Object(own), Json::Object(members)) => {
            members.keys().all(|name| own.contains_key(name))
                && own.iter().all(|(name, own)| equals(own, &stored[name]))
        }
        (Json::Array(own), Json::Array(stored)) => {
            own.len() == stored.len() && own.iter().zip(stored).all(|(own, item)| equals(own, item))
        }
        (Json::Object(own), Json::Null) => own.values().all(|own| equals(own, stored)),
        (Json::Array(own), Json::Null) => own.is_empty(),
        _ => own == stored || is_reformatted(own, stored),
    }
}

/// Compares the values present in both documents; `None` if there are none.
fn compare_common_fields(own: &Json, stored: &Json) -> Option<bool> {
    let both = |one, other| one && other;
    match (own, stored) {
        (Json::Object(own), Json::Object(stored)) => own
            .iter()
            .filter_map(|(name, own)| compare_common_fields(own, stored.get(name)?))
            .reduce(both),
        (Json::Array(own), Json::Array(stored)) if own.len() == stored.len() => own
            .iter()
            .zip(stored)
            .filter_map(|(own, stored)| compare_common_fields(own, stored))
            .reduce(both),
        _ => Some(equals(own, stored)),
    }
}

/// Returns whether `stored` is how a numeric, boolean, keyword or date field returns `own`.
fn is_reformatted(own: &Json, stored: &Json) -> bool {
    let text = |json: &Json| json.as_str().map_or_else(|| json.to_string(), str::to_owned);
    let is_float = own.is_f64() || stored.is_f64();
    let own = text(own);
    own == text(stored)
        || match stored {
            Json::Number(stored) if is_float => own.parse().is_ok_and(|own: f64| {
                let single = (own as f32).to_string().parse().ok().filter(|_| stored.is_f64());
                [Some(own), single].contains(&stored.as_f64())
            }),
            Json::String(stored) => instant(&own)
                .is_some_and(|own| [format!("{own:.3}"), format!("{own}")].contains(stored)),
            _ => false,
        }
}

/// Parses the default date formats: epoch milliseconds, and ISO 8601 with an optional time and
/// zone.
fn instant(text: &str) -> Option<Timestamp> {
    if let Ok(ms) = text.parse() {
        return Timestamp::from_millisecond(ms).ok();
    }
    text.parse().ok().or_else(|| Offset::UTC.to_timestamp(text.parse::<DateTime>().ok()?).ok())
}
