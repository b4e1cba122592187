use sql_types::{Error, Location, Result, SqlState};

use super::{Command, TransactionCommand};

fn parse(text: &str) -> Result<Command> {
    crate::split(text)?.last().unwrap().command().cloned()
}

#[test]
fn parses_the_statements_that_drivers_send() {
    let set = |name: &str, value: Option<&str>, is_local| Command::Set {
        name: name.to_owned(),
        value: value.map(str::to_owned),
        is_local,
    };
    let begin = Command::Transaction(TransactionCommand::Begin);
    for (text, command) in [
        ("SET extra_float_digits = 3", set("extra_float_digits", Some("3"), false)),
        ("set session DateStyle to ISO, 'MDY'", set("datestyle", Some("iso, MDY"), false)),
        ("SET LOCAL TIME ZONE -7", set("timezone", Some("-7"), true)),
        ("SET TIME ZONE LOCAL", set("timezone", None, false)),
        ("RESET time zone", set("timezone", None, false)),
        ("SHOW TRANSACTION ISOLATION LEVEL", Command::Show("transaction_isolation".into())),
        ("SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY", Command::SetTransaction),
        ("BEGIN ISOLATION LEVEL READ COMMITTED, READ WRITE", begin.clone()),
        ("START TRANSACTION", begin),
        (
            "ROLLBACK TO SAVEPOINT \"A\"",
            Command::Transaction(TransactionCommand::RollbackTo("A".into())),
        ),
        ("DEALLOCATE PREPARE _pg3_0", Command::Deallocate(Some("_pg3_0".into()))),
        ("DESCRIBE shop.public.\"Orders\"", Command::Describe("shop.public.Orders".into())),
    ] {
        assert_eq!(parse(text), Ok(command), "{text}");
    }
}

#[test]
fn parses_each_form_of_subscribe() {
    for (text, expected, snapshot) in [
        ("SUBSCRIBE revenue", "SELECT * FROM revenue", None),
        ("SUBSCRIBE TO \"a-b\" WITH (snapshot)", "SELECT * FROM \"a-b\"", Some(true)),
        ("subscribe (select a from b) with (snapshot = false)", "(select a from b)", Some(false)),
        ("SUBSCRIBE SELECT a FROM b", "SELECT a FROM b", None),
    ] {
        let Ok(Command::Subscribe { query, has_snapshot }) = parse(text) else { panic!("{text}") };
        assert_eq!((query.text.as_str(), has_snapshot), (expected, snapshot));
    }
}

#[test]
fn rejects_writes_and_stronger_isolation() {
    for (text, state) in [
        ("INSERT INTO orders VALUES (1)", SqlState::ReadOnlySqlTransaction),
        ("CREATE MATERIALIZED VIEW v AS SELECT 1", SqlState::ReadOnlySqlTransaction),
        ("BEGIN ISOLATION LEVEL SERIALIZABLE", SqlState::FeatureNotSupported),
        ("SET ROLE admin", SqlState::FeatureNotSupported),
        ("COMMIT AND CHAIN", SqlState::SyntaxError),
        ("SUBSCRIBE a WITH (progress)", SqlState::SyntaxError),
        ("SUBSCRIBE", SqlState::SyntaxError),
    ] {
        assert_eq!(parse(text).map_err(|error| error.state()), Err(state), "{text}");
    }
}

#[test]
fn locates_errors_within_the_whole_text() {
    let Ok(Command::Subscribe { query, .. }) = parse("SELECT 1;\n  SUBSCRIBE orders") else {
        panic!("not a subscription")
    };
    let error = Error::internal("").at(Some(Location { line: 1, column: 15 }));
    assert_eq!(query.locate(error).location(), Some(Location { line: 2, column: 13 }));
}
