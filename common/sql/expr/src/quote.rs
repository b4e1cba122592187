//! Quoting of identifiers and literals for use in SQL text.

use sql_types::{Error, Result, SqlState};

/// PostgreSQL's keywords that are reserved in some position, in ascending order.
pub(crate) const KEYWORDS: &str = "\
    all analyse analyze and any array as asc asymmetric authorization between bigint binary bit \
    boolean both case cast char character check coalesce collate collation column concurrently \
    constraint create cross current_catalog current_date current_role current_schema \
    current_time current_timestamp current_user dec decimal default deferrable desc distinct do \
    else end except exists extract false fetch float for foreign freeze from full grant greatest \
    group grouping having ilike in initially inner inout int integer intersect interval into is \
    isnull join lateral leading least left like limit localtime localtimestamp national natural \
    nchar none normalize not notnull null nullif numeric offset on only or order out outer \
    overlaps overlay placing position precision primary real references returning right row \
    select session_user setof similar smallint some substring symmetric table tablesample then \
    time timestamp to trailing treat trim true union unique user using values varchar variadic \
    verbose when where window with xmlattributes xmlconcat xmlelement xmlexists xmlforest \
    xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable";

/// Returns `name`, in double quotes if it needs them.
pub fn identifier(name: &str) -> String {
    let is_plain = name.starts_with(|first: char| !first.is_ascii_digit())
        && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'))
        && !KEYWORDS.split(' ').any(|keyword| keyword == name);
    if is_plain { name.to_owned() } else { format!("\"{}\"", name.replace('"', "\"\"")) }
}

/// Returns `text` as a string literal.
pub fn literal(text: &str) -> String {
    let prefix = if text.contains('\\') { "E" } else { "" };
    format!("{prefix}'{}'", text.replace('\'', "''").replace('\\', "\\\\"))
}

/// Splits a qualified name such as `public."Orders"`, and folds or unquotes each part.
///
/// # Errors
///
/// Fails if `text` does not start with a name, or if `is_strict` and something follows the name.
pub fn parse_name(text: &str, is_strict: bool) -> Result<Vec<String>> {
    let invalid = || {
        Error::new(SqlState::InvalidParameterValue, "string is not a valid identifier")
            .with_value(text)
    };
    let mut parts = Vec::new();
    let mut rest = text;
    loop {
        let (part, after) = split_identifier(skip_spaces(rest)).ok_or_else(invalid)?;
        parts.push(part);
        sql_types::text::check_size(parts.len() * size_of::<String>())?;
        rest = skip_spaces(after);
        match rest.strip_prefix('.') {
            Some(after) => rest = after,
            None if is_strict && !rest.is_empty() => return Err(invalid()),
            None => return Ok(parts),
        }
    }
}

fn skip_spaces(text: &str) -> &str {
    text.trim_start_matches(|next: char| next.is_ascii_whitespace())
}

/// Returns the identifier at the start of `text`, and the text after it.
fn split_identifier(text: &str) -> Option<(String, &str)> {
    if !text.starts_with('"') {
        let is_start = |next: char| next.is_ascii_alphabetic() || next == '_' || !next.is_ascii();
        let is_part = |next: char| is_start(next) || next.is_ascii_digit() || next == '$';
        let (name, rest) = text.split_at(text.find(|next| !is_part(next)).unwrap_or(text.len()));
        return name.starts_with(is_start).then(|| (name.to_ascii_lowercase(), rest));
    }
    // A doubled quote looks like two adjacent quoted strings.
    let mut pieces = Vec::new();
    let mut rest = text;
    while let Some(quoted) = rest.strip_prefix('"') {
        let (piece, after) = quoted.split_once('"')?;
        pieces.push(piece);
        rest = after;
    }
    let name = pieces.join("\"");
    (!name.is_empty()).then_some((name, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn random_text(rng: &mut fastrand::Rng) -> String {
        let pieces = ["a", "B", "é", "1", "$", "_", ".", "\"", " ", "(", "select"];
        (0..rng.u8(1..6)).map(|_| rng.choice(pieces).unwrap()).collect()
    }

    #[test]
    fn parses_the_names_that_it_quotes() {
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..2000 {
            let parts: Vec<_> = (0..rng.u8(1..4)).map(|_| random_text(&mut rng)).collect();
            let quoted: Vec<_> = parts.iter().map(|part| identifier(part)).collect();
            assert_eq!(parse_name(&quoted.join(" . "), true), Ok(parts));
        }
    }

    #[test]
    fn any_text_has_parts_or_is_invalid() {
        let mut rng = fastrand::Rng::with_seed(2);
        for _ in 0..2000 {
            let text = random_text(&mut rng);
            match parse_name(&text, rng.bool()) {
                Ok(parts) => assert!(parts.iter().all(|part| !part.is_empty()), "{text}"),
                Err(error) => assert_eq!(error.state(), SqlState::InvalidParameterValue),
            }
        }
    }
}
