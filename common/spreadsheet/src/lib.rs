//! Keeps a spreadsheet from evaluating exported text as a formula (CSV injection).

#![doc(hidden)]

/// Appends `text` as a quoted CSV cell, with an apostrophe wherever a formula could start.
///
/// A spreadsheet that expects another separator ignores the quotes, so a cell may also start after
/// a semicolon, a tab or a line break.
pub fn write_text_cell(text: &str, out: &mut String) {
    out.push('"');
    let mut at_start = true;
    for c in text.chars() {
        match c {
            '=' | '+' | '-' | '@' | '＝' | '＋' | '－' | '＠' if at_start => out.push('\''),
            '"' => out.push('"'),
            _ => {}
        }
        out.push(c);
        let is_ignored = c.is_whitespace() || c.is_control() || c == '"';
        at_start = matches!(c, ';' | '\t' | '\r' | '\n') || (at_start && is_ignored);
    }
    out.push('"');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_never_start_a_formula() {
        for (text, expected) in [
            ("=1+1", "\"'=1+1\""),
            (" \t@SUM(A1)", "\" \t'@SUM(A1)\""),
            ("a;=1\n-2", "\"a;'=1\n'-2\""),
            ("a-b,\"c\"", "\"a-b,\"\"c\"\"\""),
        ] {
            let mut cell = String::new();
            write_text_cell(text, &mut cell);
            assert_eq!(cell, expected);
        }
    }
}
