//! Extracts topics from a connector's configuration, each as a name, a `prefix*`, or `None` if
//! unknown. No I/O.

use std::collections::BTreeMap;

type Config = BTreeMap<String, String>;
type Name = Option<String>;

/// Maximum number of names after routing. Each router can double the count.
const MAX_NAMES: usize = 256;

fn is_legal(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-')
}

pub(super) fn list<'a>(config: &'a Config, key: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let items = config.get(key).map_or_default(String::as_str).split(',');
    items.map(str::trim).filter(|item| !item.is_empty())
}

/// Parses a literal topic name that is not a config provider reference.
pub(super) fn literal(text: &str) -> Name {
    text.chars().all(is_legal).then(|| text.to_owned())
}

/// Returns the prefix up to the first character that is invalid in a topic name.
fn prefix_of(text: &str) -> Name {
    match text.find(|c| !is_legal(c)) {
        None if !text.is_empty() => Some(text.to_owned()),
        None | Some(0) => None,
        Some(end) => Some(format!("{}*", &text[..end])),
    }
}

/// Returns one name per alternative.
pub(super) fn from_regex(regex: &str) -> Vec<Name> {
    // Flags and quoting change the meaning of the following characters.
    if regex.replace("(?:", "").contains("(?") || regex.contains("\\Q") {
        return vec![None];
    }
    let mut names = Vec::new();
    let mut start = 0;
    let mut depth = 0;
    let mut is_escaped = false;
    for (at, c) in regex.char_indices() {
        match c {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '(' | '[' => depth += 1,
            ')' | ']' => depth -= 1,
            '|' if depth == 0 => {
                names.push(from_alternative(&regex[start..at]));
                start = at + 1;
            }
            _ => {}
        }
    }
    names.push(from_alternative(&regex[start..]));
    names
}

fn from_alternative(regex: &str) -> Name {
    let mut name = String::new();
    let mut chars = regex.trim_start_matches('^').chars();
    while let Some(c) = chars.next() {
        let literal = match c {
            '\\' => chars.next().filter(|c| matches!(c, '.' | '_' | '-')),
            c => Some(c).filter(|c| is_legal(*c) && *c != '.'),
        };
        if matches!(c, '?' | '*' | '{') {
            name.pop();
        }
        name.push(literal.unwrap_or('*'));
        if literal.is_none() {
            break;
        }
    }
    prefix_of(&name)
}

/// Returns the topics of an HTTP source, which has one per entity.
fn from_entities(config: &Config) -> Vec<Name> {
    let Some(pattern) = list(config, "topic.name.pattern").next() else { return Vec::new() };
    let topic = |entity| literal(&pattern.replace("${entityName}", entity));
    let names: Vec<_> = list(config, "entity.names").map(topic).collect();
    if names.is_empty() { vec![literal(pattern)] } else { names }
}

/// Returns the topics to which a sink reports its results and errors.
pub(super) fn from_reporter(connector: &str, config: &Config) -> Vec<Name> {
    let has_defaults = list(config, "reporter.bootstrap.servers").next().is_some();
    let topic = |(key, default): (&str, &'static str)| {
        let name = config.get(key).map(|name| name.trim()).or(has_defaults.then_some(default))?;
        (!name.is_empty()).then(|| literal(&name.replace("${connector}", connector)))
    };
    let keys = [
        ("reporter.result.topic.name", "${connector}-success"),
        ("reporter.error.topic.name", "${connector}-error"),
    ];
    keys.into_iter().filter_map(topic).collect()
}

/// Returns a source's topics before and after each router, since a router may not match.
pub(super) fn from_source_config(config: &Config) -> Vec<Name> {
    let mut names: Vec<_> =
        list(config, "topic").chain(list(config, "kafka.topic")).map(literal).collect();
    names.extend(from_entities(config));
    match list(config, "topic.prefix").chain(list(config, "database.server.name")).next() {
        Some(prefix) => names.push(prefix_of(&format!("{prefix}*"))),
        None => {
            let tables = list(config, "table.whitelist");
            names.extend(tables.filter_map(|table| table.rsplit('.').next()).map(literal));
        }
    }
    for alias in list(config, "transforms") {
        let value = |key: &str| config.get(&format!("transforms.{alias}.{key}")).map(|v| v.trim());
        let (format, topic) = match value("type").and_then(|class| class.rsplit('.').next()) {
            Some("RegexRouter") => (value("replacement").unwrap_or_default(), "$0"),
            Some("TimestampRouter") => {
                (value("topic.format").unwrap_or("${topic}-${timestamp}"), "${topic}")
            }
            _ => continue,
        };
        let route = |name: &Name| prefix_of(&format.replace(topic, name.as_deref().unwrap_or("*")));
        let routed: Vec<_> = names.iter().map(route).collect();
        names.extend(routed);
        names.sort();
        names.dedup();
        if names.len() > MAX_NAMES {
            return vec![None];
        }
    }
    names
}
