use super::*;
use crate::{Field, samples};

/// Parses each text, and compares the value's text or the error's SQLSTATE.
fn check(ty: Type, cases: &[(&str, &str)]) {
    let zone = Zone::default();
    for (text, expected) in cases {
        let actual = match parse(text, &ty, &zone) {
            Ok(value) => to_string(&value, &zone).unwrap(),
            Err(error) => error.state().code().to_owned(),
        };
        assert_eq!(actual, *expected, "{text:?} as {ty}");
    }
}

fn pair() -> Type {
    Type::Record([Field::new("a", Type::Int4), Field::new("b", Type::Text)].into())
}

#[test]
fn parses_abbreviated_booleans() {
    check(Type::Bool, &[(" TrU ", "t"), ("of", "f"), ("n", "f"), ("1", "t")]);
    check(Type::Bool, &[("o", "22P02"), ("", "22P02"), ("truee", "22P02"), ("é", "22P02")]);
}

#[test]
fn parses_integers_within_their_range() {
    check(Type::Int2, &[(" +012\n", "12"), ("-32768", "-32768"), ("32768", "22003")]);
    check(Type::Int2, &[("32768x", "22P02"), ("32769x", "22003"), ("- 1", "22P02")]);
    check(Type::Int4, &[("", "22P02"), ("1.0", "22P02"), ("1_0", "22P02"), ("+-1", "22P02")]);
    check(Type::Int8, &[("-9223372036854775808", "-9223372036854775808")]);
    check(Type::Int8, &[("9223372036854775808", "22003")]);
}

#[test]
fn parses_both_formats_of_bytea() {
    check(Type::Bytea, &[(r"\xA0 0b", r"\xa00b"), (r"a\\\377", r"\x615cff"), ("", r"\x")]);
    check(Type::Bytea, &[(r"\xa", "22023"), (r"\xa 0", "22023"), (r"\400", "22P02")]);
}

#[test]
fn parses_uuids_with_optional_hyphens() {
    let canonical = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11";
    check(Type::Uuid, &[("{A0EE-BC999C0B4EF8BB6D6BB9BD38-0A11}", canonical)]);
    check(Type::Uuid, &[("a0-eebc999c0b4ef8bb6d6bb9bd380a11", "22P02"), ("{", "22P02")]);
}

#[test]
fn parses_arrays() {
    let cases = [
        (" { } ", "{}"),
        (r#"{ a b , null,"null",\null, "" }"#, r#"{"a b",NULL,"null","null",""}"#),
        (r#"{a\ ,"\"\\"}"#, r#"{"a ","\"\\"}"#),
        ("{a,}", "22P02"),
        (r#"{a"b"}"#, "22P02"),
        (r#"{"a"b}"#, "22P02"),
        (r"{a\}", "22P02"),
        ("{a}}", "22P02"),
        ("{{a}}", "0A000"),
        ("[0:0]={a}", "0A000"),
    ];
    check(Type::Text.array(), &cases);
}

#[test]
fn parses_records() {
    check(pair(), &[("(,)", "(,)"), (r#"( 1,"")"#, r#"(1,"")"#), ("(1, a)", r#"(1," a")"#)]);
    check(pair(), &[(r#"(1,a"""b"\\)"#, r#"(1,"a""b\\")"#), ("(1)", "22P02"), ("(1,a,)", "22P02")]);
}

#[test]
fn rejects_nul_characters() {
    check(Type::Text, &[("a\0", "22021")]);
}

#[test]
fn limits_the_text_of_nested_records() {
    let nested = (0..40).fold(Datum::from(""), |inner, _| Datum::Record([inner].into()));
    let error = to_string(&nested, &Zone::default()).unwrap_err();
    assert_eq!(error.state(), SqlState::ProgramLimitExceeded);
}

#[test]
fn parses_what_it_writes() {
    let zone = Zone::default();
    let mut rng = fastrand::Rng::with_seed(1);
    for ty in [Type::Int8, Type::Uuid, Type::Bytea.array(), Type::Text.array(), pair().array()] {
        for _ in 0..500 {
            let value = samples::value(&mut rng, &ty);
            if !value.is_null() {
                assert_eq!(parse(&to_string(&value, &zone).unwrap(), &ty, &zone), Ok(value));
            }
        }
    }
}

#[test]
fn parses_types_of_the_system_catalog() {
    check(
        Type::Oid,
        &[(" 7 ", "7"), ("-1", "4294967295"), ("4294967296", "22003"), ("x", "22P02")],
    );
    check(Type::InternalChar, &[("abc", "a"), ("", ""), ("é", "0A000")]);
    check(Type::Json, &[("{\"b\":1, \"a\":2}", "{\"b\":1, \"a\":2}"), ("{", "22P02")]);
    check(Type::Int2Vector, &[(" 1  -2", "1 -2"), ("", ""), ("1,2", "22P02"), ("40000", "22003")]);
}

#[test]
fn limits_the_size_of_the_elements_of_an_array() {
    // Each digit and its comma become a value of at least 24 bytes.
    let element = format!("\"[{}]\"", ["0"; 100_000].join(","));
    let text = format!("{{{}}}", vec![element; 30].join(","));
    let error = parse(&text, &Type::Jsonb.array(), Zone::utc()).err();
    assert_eq!(error.map(|error| error.state()), Some(SqlState::ProgramLimitExceeded));
}
