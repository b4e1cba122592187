//! The value of `topic.regex.list`.

use protocol::Str;
use regex::Regex;

#[derive(Debug)]
pub(super) struct Rules {
    pub(super) topics: Vec<Str>,
    /// Patterns with their topic indexes.
    pub(super) expressions: Vec<(Regex, usize)>,
}

pub(super) fn is_topic(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
}

/// Splits only at commas followed by `topic:`, so that patterns may contain `{1,3}`.
pub(super) fn parse(list: &str) -> Result<Rules, String> {
    let mut entries: Vec<(&str, String)> = Vec::new();
    for piece in list.trim_end_matches([',', ' ']).split(',') {
        match (piece.split_once(':'), entries.last_mut()) {
            (Some((topic, regex)), _) if is_topic(topic.trim()) => {
                entries.push((topic.trim(), regex.to_owned()));
            }
            (_, Some((_, regex))) => regex.extend([",", piece]),
            (_, None) => {
                return Err("with mode=GENERIC it must be like orders:.*\\.json".to_owned());
            }
        }
    }
    let (mut topics, mut expressions) = (Vec::<Str>::new(), Vec::new());
    for (topic, regex) in entries {
        let whole =
            Regex::new(regex.trim()).and_then(|_| Regex::new(&format!("^(?:{})$", regex.trim())));
        let whole = whole.map_err(|error| format!("the expression for {topic}: {error}"))?;
        let index = topics.iter().position(|known| *known == topic).unwrap_or_else(|| {
            topics.push(Str::copy(topic));
            topics.len() - 1
        });
        expressions.push((whole, index));
    }
    Ok(Rules { topics, expressions })
}
