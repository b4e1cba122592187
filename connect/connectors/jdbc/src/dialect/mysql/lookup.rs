//! The rules for queries whose parameters come from a record.

use jiff::Timestamp;
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error, Params};

use super::session::to_db_error;
use super::wire;
use crate::cell::Cell;
use crate::error::DbError;

/// The warnings about a value that is out of range, truncated or invalid for its type.
const CONVERSION_WARNINGS: [u16; 6] = [1264, 1265, 1292, 1366, 1367, 1525];

/// Binds RFC 3339 text as an instant. As text, its zone would be truncated with a warning.
pub(super) fn parameters(cells: &[Cell]) -> Result<Params, DbError> {
    let convert =
        |cell: &Cell| cell.text().and_then(instant_us).map_or_else(|| cell.clone(), Cell::Instant);
    let cells: Vec<Cell> = cells.iter().map(convert).collect();
    wire::parameters(cells.iter())
}

fn instant_us(text: &str) -> Option<i64> {
    // The parser also accepts compact forms, which could be identifiers.
    if text.get(10..11) != Some("T") || text.get(13..14) != Some(":") {
        return None;
    }
    text.parse().ok().map(Timestamp::as_microsecond)
}

/// MySQL compares text with a number by its numeric prefix, so `'7f3a'` equals 7 and `'anna'`
/// equals 0. It reports that only as a warning, whatever the SQL mode.
pub(super) async fn check_warnings(conn: &mut Conn) -> Result<(), DbError> {
    if conn.get_warnings() == 0 {
        return Ok(());
    }
    // The message quotes the value, which need not be UTF-8.
    let warnings: Vec<(String, u16, Vec<u8>)> =
        conn.query("SHOW WARNINGS").await.map_err(to_error)?;
    // A note reports a harmless change, such as the removal of trailing spaces.
    let mut codes = warnings.iter().filter(|(level, ..)| level != "Note").map(|(_, code, _)| *code);
    match codes.find(|code| CONVERSION_WARNINGS.contains(code)) {
        Some(code) => Err(DbError::Row(format!(
            "the database truncated a value to convert it (warning {code}): give each parameter the type of its column"
        ))),
        None => Ok(()),
    }
}

/// Classifies more errors as the record's fault than a sink does.
pub(super) fn to_error(error: Error) -> DbError {
    let Error::Server(server) = &error else { return to_db_error(error).redacted(None) };
    let code = format!("error {}, SQLSTATE {}", server.code, server.state);
    let cause = match (server.code, server.state.get(..2)) {
        (1525, _) => "a value is invalid for its type",
        (1267 | 1270 | 1271 | 1300 | 3854, _) => {
            "a value does not fit a character set or collation"
        }
        (_, Some("21")) => "a subquery returned more than one row",
        _ => return to_db_error(error).redacted(Some(code)),
    };
    DbError::Row(format!("{cause} ({code})"))
}

#[cfg(test)]
mod tests {
    use mysql_async::ServerError;

    use super::*;

    fn error(code: u16, state: &str) -> Error {
        Error::Server(ServerError { code, message: "private".to_owned(), state: state.to_owned() })
    }

    #[test]
    fn errors_that_depend_on_a_value_fail_the_record_only_in_lookups() {
        for (code, state) in
            [(1525, "HY000"), (1267, "HY000"), (1270, "HY000"), (1271, "HY000"), (1242, "21000")]
        {
            let rejected = to_error(error(code, state));
            assert!(matches!(rejected, DbError::Row(message) if !message.contains("private")));
            assert!(matches!(to_db_error(error(code, state)), DbError::Retriable(_)));
        }
    }

    #[test]
    fn retriable_error_has_the_code_instead_of_the_message() {
        let expected = "the query failed with error 1205, SQLSTATE HY000: see the database's log";
        assert_eq!(to_error(error(1205, "HY000")), DbError::Retriable(expected.to_owned()));
    }

    #[test]
    fn only_rfc_3339_text_is_an_instant() {
        assert_eq!(instant_us("1970-01-01T00:00:01.5Z"), Some(1_500_000));
        assert_eq!(instant_us("1970-01-01T01:00:00+01:00"), Some(0));
        for text in ["1970-01-01", "1970-01-01T00:00:00", "19700101T000000Z", "7f3a", ""] {
            assert_eq!(instant_us(text), None, "{text}");
        }
    }
}
