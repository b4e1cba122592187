//! `COPY … TO STDOUT`, which lets psql print rows as they arrive.

use bytes::{BufMut as _, BytesMut};
use sql_types::{Error, Result, text};

const KEYWORD: &str = "copy";
const TARGET: &str = "stdout";

/// PostgreSQL's text or CSV format, with their default delimiters and nulls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CopyFormat {
    is_csv: bool,
    pub(crate) has_header: bool,
}

pub(crate) fn is_copy(statement: &str) -> bool {
    statement.split_at_checked(KEYWORD.len()).is_some_and(|(first, rest)| {
        first.eq_ignore_ascii_case(KEYWORD) && !rest.starts_with(char::is_alphanumeric)
    })
}

/// Returns the query and the format of a statement for which [`is_copy`] is true. A query in
/// parentheses keeps the lines and columns that it has in `prefix` followed by `statement`.
pub(crate) fn parse(prefix: &str, statement: &str) -> Result<(String, CopyFormat)> {
    let unsupported = || {
        let syntax =
            "write COPY {relation | (query)} TO STDOUT [WITH (FORMAT {text | csv}, HEADER)]";
        Error::unsupported("this form of COPY", syntax)
    };
    // No supported option contains the target's name, so the last one is not part of the query.
    let lowercase = statement.to_ascii_lowercase();
    let (before, options) = lowercase.rsplit_once(TARGET).ok_or_else(unsupported)?;
    let end = before.trim_end().strip_suffix("to").ok_or_else(unsupported)?.trim_end().len();
    let source = statement.get(KEYWORD.len()..end).ok_or_else(unsupported)?.trim_start();
    let format = CopyFormat::parse(options).ok_or_else(unsupported)?;

    let query = match source.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')) {
        Some(query) if !query.trim().is_empty() => {
            let skipped = prefix.chars().chain(statement[..end - query.len() - 1].chars());
            let blanks = skipped.map(|character| if character == '\n' { '\n' } else { ' ' });
            blanks.chain(query.chars()).collect()
        }
        None if !source.is_empty() => {
            let with_columns = source.strip_suffix(')').and_then(|rest| rest.split_once('('));
            let (relation, columns) = with_columns.unwrap_or((source, "*"));
            format!("SELECT {columns} FROM {relation}")
        }
        _ => return Err(unsupported()),
    };
    Ok((query, format))
}

impl CopyFormat {
    /// Parses lowercase options, in the current syntax or the older one without parentheses.
    fn parse(options: &str) -> Option<Self> {
        let is_separator = |next: char| next.is_whitespace() || "(),'".contains(next);
        let mut words = options.split(is_separator).filter(|word| !word.is_empty()).peekable();
        words.next_if_eq(&"with");
        let mut format = Self::default();
        while let Some(word) = words.next() {
            match word {
                "csv" => format.is_csv = true,
                "format" => {
                    format.is_csv =
                        words.next().filter(|it| ["text", "csv"].contains(it))? == "csv";
                }
                "header" => {
                    let value = words.next_if(|next| text::parse_bool(next).is_ok());
                    format.has_header = value.is_none_or(|it| text::parse_bool(it) == Ok(true));
                }
                _ => return None,
            }
        }
        Some(format)
    }

    /// Appends the field with this index. `None` is a null.
    pub(crate) fn write_field(self, index: usize, field: Option<&str>, out: &mut BytesMut) {
        if index > 0 {
            out.put_u8(if self.is_csv { b',' } else { b'\t' });
        }
        match field {
            Some(text) if self.is_csv => write_csv(text, out),
            Some(text) => write_text(text, out),
            None if self.is_csv => {}
            None => out.put_slice(b"\\N"),
        }
    }
}

fn write_csv(text: &str, out: &mut BytesMut) {
    // Unquoted, these two would be a null and the end of the data.
    if ["", "\\."].contains(&text) || text.contains([',', '"', '\n', '\r']) {
        out.put_u8(b'"');
        out.put_slice(text.replace('"', "\"\"").as_bytes());
        out.put_u8(b'"');
    } else {
        out.put_slice(text.as_bytes());
    }
}

fn write_text(text: &str, out: &mut BytesMut) {
    for byte in text.bytes() {
        match byte {
            b'\\' => out.put_slice(b"\\\\"),
            0x08..=0x0d => out.put_slice(&[b'\\', b"btnvfr"[usize::from(byte - 0x08)]]),
            _ => out.put_u8(byte),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: CopyFormat = CopyFormat { is_csv: false, has_header: false };
    const CSV: CopyFormat = CopyFormat { is_csv: true, has_header: true };

    #[test]
    fn parses_both_syntaxes_and_keeps_the_location_of_the_query() {
        for (statement, query, format) in [
            ("COPY\n(SELECT 'to stdout') TO STDOUT", "     \n SELECT 'to stdout'", TEXT),
            ("copy(a)to stdout with csv header", "      a", CSV),
            ("COPY \"T\" TO STDOUT (FORMAT 'csv', HEADER True)", "SELECT * FROM \"T\"", CSV),
            ("COPY t(a, b) TO STDOUT (HEADER off, FORMAT text)", "SELECT a, b FROM t", TEXT),
        ] {
            assert!(is_copy(statement));
            assert_eq!(parse(" ", statement), Ok((query.to_owned(), format)));
        }
        for statement in [
            "COPY t FROM STDIN",
            "COPY t TO '/stdout'",
            "COPY t TO STDOUT (FORMAT binary)",
            "COPY t TO STDOUT DELIMITER ','",
            "COPY () TO STDOUT",
            "COPY TO STDOUT",
        ] {
            assert!(parse("", statement).is_err(), "{statement}");
        }
    }

    #[test]
    fn a_query_is_always_a_part_of_the_statement() {
        let parts = [" ", "(", ")", "to", " TO STDOUT", "İ", "\u{2003}", "\n", "csv", "x"];
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..20_000 {
            let rest: String = (0..rng.u8(..8)).filter_map(|_| rng.choice(parts)).collect();
            if let Ok((query, _)) = parse("", &format!("COPY{rest}")) {
                assert!(query.starts_with("SELECT") || rest.contains(query.trim()), "{rest:?}");
            }
        }
    }

    #[test]
    fn escapes_fields_as_postgresql_does() {
        let line = |format: CopyFormat| {
            let mut out = BytesMut::new();
            let fields = [Some("a\t\\\r\n"), None, Some(""), Some("\"ž,"), Some("\\.")];
            for (index, field) in fields.into_iter().enumerate() {
                format.write_field(index, field, &mut out);
            }
            out
        };
        assert_eq!(line(TEXT), "a\\t\\\\\\r\\n\t\\N\t\t\"ž,\t\\\\.");
        assert_eq!(line(CSV), "\"a\t\\\r\n\",,\"\",\"\"\"ž,\",\"\\.\"");
    }
}
