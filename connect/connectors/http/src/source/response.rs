//! Parsers for responses. A fuzz target includes this file, so it must not use the rest of the crate.

use std::collections::BTreeMap;

use connect_api::Value;
use serde_json::Value as Json;
use serde_json::value::RawValue;

/// The digits of the smallest integers that do not fit in 64 bits.
const LONG_INTEGER_DIGITS: usize = 19;

/// Returns the exact text at a JSON pointer (RFC 6901).
pub(super) fn select<'a>(json: &'a RawValue, pointer: &str) -> Option<&'a RawValue> {
    pointer.split('/').skip(1).try_fold(json, |parent, token| {
        if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(parent.get()) {
            return items.get(token.parse::<usize>().ok()?).copied();
        }
        let members: BTreeMap<String, &RawValue> = serde_json::from_str(parent.get()).ok()?;
        members.get(&token.replace("~1", "/").replace("~0", "~")).copied()
    })
}

/// Returns the offset or cursor at a pointer, unless the value means that there is none.
pub(super) fn offset_at(json: &RawValue, pointer: &str) -> Option<String> {
    match select(json, pointer)?.get() {
        "null" | "false" | "\"\"" => None,
        text => Some(serde_json::from_str(text).unwrap_or_else(|_| text.to_owned())),
    }
}

/// Returns a schemaless value, or `None` if it is nested too deeply or a number does not fit.
pub(super) fn to_value(json: &RawValue) -> Option<Value> {
    let mut digit_runs = json.get().split(|c: char| !c.is_ascii_digit());
    let has_long_number = digit_runs.any(|run| run.len() >= LONG_INTEGER_DIGITS);
    convert(serde_json::from_str(json.get()).ok()?, has_long_number)
}

fn convert(json: Json, has_long_number: bool) -> Option<Value> {
    let nested = |json| convert(json, has_long_number);
    Some(match json {
        Json::Null => Value::Null,
        Json::Bool(value) => Value::Boolean(value),
        Json::String(text) => Value::String(text.into()),
        Json::Number(number) => match (number.as_i64(), number.as_f64()?) {
            (Some(integer), _) => Value::Int64(integer),
            (None, float) if has_long_number && float.abs() >= i64::MAX as f64 => return None,
            (None, float) => Value::Float64(float),
        },
        Json::Array(items) => Value::Array(items.into_iter().map(nested).collect::<Option<_>>()?),
        Json::Object(members) => {
            let entry = |(name, value): (String, _)| Some((Value::string(&name), nested(value)?));
            Value::Map(members.into_iter().map(entry).collect::<Option<_>>()?)
        }
    })
}

/// Returns the target of the `next` relation in a `Link` header (RFC 8288).
pub(super) fn next_link(mut header: &str) -> Option<&str> {
    loop {
        let (target, rest) = header.split_once('<')?.1.split_once('>')?;
        let parameters = split_unquoted(rest, ',').next()?;
        let mut pairs = split_unquoted(parameters, ';').filter_map(|pair| pair.split_once('='));
        if let Some((_, relations)) =
            pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case("rel"))
            && relations.split([' ', '"']).any(|relation| relation.eq_ignore_ascii_case("next"))
        {
            return Some(target);
        }
        header = &rest[parameters.len()..];
    }
}

fn split_unquoted(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut quotes = Quotes::default();
    text.split(move |c| {
        quotes.advance(c);
        c == separator && !quotes.is_open
    })
}

/// Tracks whether a position is inside a string in double quotes, with backslash escapes.
#[derive(Default)]
pub(super) struct Quotes {
    pub(super) is_open: bool,
    is_escaped: bool,
}

impl Quotes {
    pub(super) fn advance(&mut self, c: char) {
        self.is_open ^= c == '"' && !self.is_escaped;
        self.is_escaped = c == '\\' && !self.is_escaped;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_next_link_among_random_others() {
        let others = [
            "</a,b;c>; rel=prev",
            r#"</t>; title="\", </x>; rel=next""#,
            r#"</n>; rel="next-archive""#,
            "</ž>",
        ];
        let next = ["</2?a,b>;rel=next", r#"</2?a,b> ; title=";" ; REL = "last Next""#];
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..500 {
            let mut links: Vec<_> =
                (0..rng.usize(..4)).filter_map(|_| rng.choice(others)).collect();
            assert_eq!(next_link(&links.join(", ")), None);
            links.insert(rng.usize(..=links.len()), rng.choice(next).unwrap());
            assert_eq!(next_link(&links.join(",")), Some("/2?a,b"));
        }
    }

    #[test]
    fn never_rounds_an_integer() {
        let json = serde_json::from_str(r#"{"a/b": [123456789012345678901, 1e300]}"#).unwrap();
        assert_eq!(offset_at(json, "/a~1b/0").unwrap(), "123456789012345678901");
        assert_eq!(to_value(json), None);
        assert_eq!(to_value(select(json, "/a~1b/1").unwrap()), Some(Value::Float64(1e300)));
    }
}
