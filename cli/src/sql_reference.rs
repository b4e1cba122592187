//! Generates the manual's page of SQL functions from the function table.

use std::io::{self, Write};

use sql_expr::{Body, Entry, Function, Table, Volatility};

const INTRODUCTION: &str = "\
# SQL functions

Generated from the function table. These are the functions and operators of [SQL apps](sql.md)
and [ad-hoc queries](sql-queries.md).
Results are shown in PostgreSQL's text format, and the rows of a set are separated by commas.";

/// Writes a section for each category.
pub(crate) fn write(out: &mut impl Write) -> io::Result<()> {
    writeln!(out, "{INTRODUCTION}")?;
    for entries in Table::get().entries().chunk_by(|a, b| a.category == b.category) {
        let Some(first) = entries.first() else { continue };
        writeln!(out, "\n## {}\n", first.category)?;
        writeln!(out, "| Name | Signatures | Description | Example |\n|---|---|---|---|")?;
        for row in entries.iter().filter_map(row) {
            writeln!(out, "{row}")?;
        }
    }
    Ok(())
}

/// Returns `None` for an entry that implements syntax, or that only tools call.
fn row(entry: &Entry) -> Option<String> {
    let example = entry.example?;
    let signatures: Vec<_> = entry.overloads.iter().map(|it| code(&signature(it))).collect();
    let restriction = match entry.overloads.iter().map(|function| function.volatility).min()? {
        _ if entry.overloads.iter().all(|function| function.needs_session) => {
            " Only an [ad-hoc query](sql-queries.md) can use it."
        }
        Volatility::Immutable => "",
        Volatility::Clock => " A view can use it only in a [time filter](sql.md#time-filters).",
        Volatility::Volatile => " A view cannot use it.",
    };
    Some(format!(
        "| {} | {} | {}{restriction} | {} → {} |",
        code(entry.name),
        signatures.join("<br>"),
        escape(entry.description),
        code(example.sql),
        code(example.result),
    ))
}

fn signature(function: &Function) -> String {
    let Function { name, params, returns, body, .. } = function;
    let is_operator = !name.starts_with(|first: char| first.is_ascii_alphabetic());
    let call = match params.as_slice() {
        [operand] if is_operator => format!("{name} {operand}"),
        [left, right] if is_operator => format!("{left} {name} {right}"),
        _ => function.to_string(),
    };
    let set = if matches!(body, Body::Set(_)) { "setof " } else { "" };
    format!("{call} → {set}{returns}")
}

fn code(text: &str) -> String {
    if text.is_empty() { "empty text".to_owned() } else { format!("`{}`", escape(text)) }
}

/// Keeps text within one cell of a table.
fn escape(text: &str) -> String {
    text.replace('|', "\\|").replace('\n', " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_functions_and_operators_in_four_columns() {
        let mut page = Vec::new();
        write(&mut page).unwrap();
        let page = String::from_utf8(page).unwrap();
        assert!(page.contains("`lower(text) → text`"), "{page}");
        assert!(page.contains(r"`text \|\| text → text`"), "{page}");
        for row in page.lines().filter(|line| line.starts_with('|')) {
            assert_eq!(row.replace(r"\|", "").matches('|').count(), 5, "{row}");
        }
    }
}
