//! The rules for queries whose parameters come from a record.

use mysql_async::Error;

use super::session::to_db_error;
use crate::error::DbError;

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
}
