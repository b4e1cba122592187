//! Completes commands, keywords, functions, relations and columns from the text around the cursor.

use std::collections::BTreeSet;

use sql_expr::{Table, quote};
use sql_session::RelationInfo;

use super::backslash::COMMANDS;

const KEYWORDS: &str = "\
    all and as asc between by case cast create cross desc describe distinct drop else end except \
    exists explain false filter from full group having ilike in inner intersect interval is join \
    key lateral left like limit not null nulls offset on or order over partition primary reset \
    right select set show skip_undecodable snapshot source subscribe table tables then to true \
    union using values when where with";
const BEFORE_RELATION: [&str; 6] = [r"\d", "describe", "from", "join", "subscribe", "to"];
/// Every topic has these columns, but most relations hide them.
const RECORD_COLUMNS: [&str; 6] =
    ["_headers", "_key", "_offset", "_partition", "_timestamp", "_value"];

/// Returns where the word before `position` starts in `line`, and its possible replacements.
/// `earlier` has the previous lines of the statement.
pub(super) fn complete(
    earlier: &str,
    line: &str,
    position: usize,
    relations: &[RelationInfo],
) -> (usize, Vec<String>) {
    let typed = line.get(..position).unwrap_or(line);
    let indented = typed.trim_start();
    if indented.starts_with('\\') && !indented.contains(char::is_whitespace) {
        let names = COMMANDS.iter().filter_map(|(usage, _)| usage.split(' ').next());
        let names = names.filter(|name| name.starts_with(indented));
        return (typed.len() - indented.len(), names.map(str::to_owned).collect());
    }

    let relation_names = relations.iter().map(|relation| relation.name.as_str());
    let (before, word) = split_last_word(typed, is_topic_character);
    let previous = before.split_whitespace().last().or(earlier.split_whitespace().last());
    let expects_relation = before.trim_end().len() < before.len() || before.is_empty();
    if expects_relation
        && previous.is_some_and(|it| BEFORE_RELATION.contains(&it.to_lowercase().as_str()))
    {
        return (before.len(), identifiers(relation_names, word).into_iter().collect());
    }

    let (before, word) = split_last_word(typed, is_name_character);
    let mut candidates = identifiers(columns(&format!("{earlier} {line}"), relations), word);
    if !before.ends_with('.') && !word.is_empty() {
        candidates.extend(identifiers(relation_names, word));
        candidates.extend(keywords_and_functions(word));
    }
    (before.len(), candidates.into_iter().collect())
}

/// Splits before the last word, which includes an opening quote.
fn split_last_word(text: &str, is_part: fn(char) -> bool) -> (&str, &str) {
    let is_quoted = text.matches('"').count() % 2 == 1;
    let quote = if is_quoted { text.rfind('"') } else { None };
    text.split_at(quote.unwrap_or_else(|| text.trim_end_matches(is_part).len()))
}

fn is_name_character(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

fn is_topic_character(character: char) -> bool {
    is_name_character(character) || matches!(character, '.' | '-')
}

/// Returns the columns of the relations that `statement` names, or else those of all relations.
fn columns<'a>(statement: &str, relations: &'a [RelationInfo]) -> Vec<&'a str> {
    let words: BTreeSet<_> =
        statement.split(|c| !is_topic_character(c)).map(str::to_lowercase).collect();
    let is_named = |relation: &RelationInfo| words.contains(&relation.name.to_lowercase());
    let names_any = relations.iter().any(is_named);
    let relevant = relations.iter().filter(|relation| !names_any || is_named(relation));
    let columns = relevant.flat_map(|relation| &relation.columns);
    columns.map(|column| column.name.as_str()).chain(RECORD_COLUMNS).collect()
}

/// Returns the names that start with `word`, quoted where SQL requires it or `word` is.
fn identifiers<'a>(names: impl IntoIterator<Item = &'a str>, word: &str) -> BTreeSet<String> {
    let prefix = word.trim_start_matches('"').to_lowercase();
    let names = names.into_iter().filter(|name| name.to_lowercase().starts_with(&prefix));
    // The editor would send a schema's control characters to the terminal.
    let names = names.filter(|name| !name.contains(char::is_control));
    let (mut quoted, plain): (BTreeSet<_>, BTreeSet<_>) =
        names.map(quote::identifier).partition(|name| name.starts_with('"'));
    if word.starts_with('"') {
        quoted.extend(plain.iter().map(|name| format!("\"{name}\"")));
        return quoted;
    }
    // Tab inserts the common prefix, which `revenue` and `"revenue-changelog"` do not have. The
    // longer name is offered once the hyphen is typed.
    quoted.retain(|name| name[1..].split_once('-').is_none_or(|(start, _)| !plain.contains(start)));
    quoted.extend(plain);
    quoted
}

/// Returns the keywords in the case of `word`, and the functions.
fn keywords_and_functions(word: &str) -> Vec<String> {
    let prefix = word.to_lowercase();
    let keywords = KEYWORDS.split(' ').filter(|keyword| keyword.starts_with(&prefix));
    let keywords =
        keywords.map(|it| if word == prefix { it.to_owned() } else { it.to_uppercase() });
    // An entry without an example only implements syntax.
    let functions = Table::get().entries().iter().filter(|entry| entry.example.is_some());
    let functions = functions.filter(|entry| entry.name.starts_with(&prefix));
    keywords.chain(functions.map(|entry| format!("{}(", entry.name))).collect()
}

#[cfg(test)]
mod tests {
    use sql_session::RelationKind;
    use sql_types::{Field, Type};

    use super::*;

    fn relations() -> [RelationInfo; 3] {
        [
            ("orders", ["amount", "Zone"]),
            ("orders-log", ["b", "c"]),
            ("word-counts", ["amble", "z\x1b"]),
        ]
        .map(|(name, columns)| RelationInfo {
            name: name.to_owned(),
            kind: RelationKind::Source,
            columns: columns.map(|name| Field::new(name, Type::Text)).into(),
            not_null: Vec::new(),
            primary_key: None,
        })
    }

    /// Returns the text before the cursor `|` after each completion.
    fn completed(earlier: &str, line: &str) -> Vec<String> {
        let position = line.find('|').unwrap();
        let (start, candidates) = complete(earlier, &line.replace('|', ""), position, &relations());
        candidates.iter().map(|candidate| format!("{}{candidate}", &line[..start])).collect()
    }

    #[test]
    fn completes_commands_keywords_and_functions() {
        assert_eq!(completed("", r" \ti|"), [r" \timing"]);
        assert_eq!(completed("", "SEL|"), ["SELECT"]);
        assert_eq!(completed("", "subsc|"), ["subscribe"]);
        assert_eq!(completed("", "SELECT date_tr|"), ["SELECT date_trunc("]);
    }

    #[test]
    fn completes_only_relations_after_from() {
        assert_eq!(completed("", "SELECT 1 From o|"), ["SELECT 1 From orders"]);
        assert_eq!(completed("SELECT 1 FROM", "word-c|"), ["\"word-counts\""]);
        assert_eq!(completed("", r#"\d "or|"#), [r#"\d "orders""#, r#"\d "orders-log""#]);
        assert_eq!(completed("", "FROM orders-|"), ["FROM \"orders-log\""]);
    }

    #[test]
    fn completes_the_columns_of_the_named_relations() {
        assert_eq!(completed("", "SELECT o.am| FROM orders o"), ["SELECT o.amount"]);
        assert_eq!(completed("", "SELECT o.am|"), ["SELECT o.amble", "SELECT o.amount"]);
        assert_eq!(completed("SELECT 1 FROM orders", "WHERE _of|"), ["WHERE _offset"]);
        assert_eq!(completed("", "SELECT o.z|"), ["SELECT o.\"Zone\""]);
    }

    #[test]
    fn replaced_text_ends_at_the_cursor_for_random_input() {
        const PARTS: [&str; 9] = ["from", " ", "\u{a0}", "ž", "\"", ".", "-", "\\", "o"];
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..500 {
            let line: String = (0..6).filter_map(|_| rng.choice(PARTS)).collect();
            let position = line.floor_char_boundary(rng.usize(..=line.len()));
            let (start, _) = complete("", &line, position, &relations());
            assert!(line.get(start..position).is_some(), "{line:?}");
        }
    }
}
