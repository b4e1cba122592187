use super::*;
use crate::{Datum, Field, Timestamp, Type, Zone};

fn json(text: &str) -> Jsonb {
    Jsonb::parse(text).unwrap()
}

fn key(value: &Jsonb) -> Vec<u8> {
    let mut out = Vec::new();
    value.encode_key(&mut out);
    out
}

fn random(rng: &mut fastrand::Rng, depth: usize) -> Jsonb {
    const TEXTS: [&str; 7] = ["", "a", "b", "aa", "é", "\"\\\n\u{1}", "😀"];
    const NUMBERS: [&str; 6] = ["0", "1", "1.0", "-1.5", "1e30", "1e-30"];
    match rng.u8(..if depth == 0 { 4 } else { 7 }) {
        0 => Jsonb::null(),
        1 => Jsonb::boolean(rng.bool()),
        2 => json(rng.choice(NUMBERS).unwrap()),
        3 => Jsonb::string(rng.choice(TEXTS).unwrap()),
        4 | 5 => Jsonb::array((0..rng.u8(..3)).map(|_| random(rng, depth - 1)).collect()).unwrap(),
        _ => {
            let members = (0..rng.u8(..3))
                .map(|_| (Text::new(rng.choice(TEXTS).unwrap()), random(rng, depth - 1)));
            Jsonb::object(members.collect()).unwrap()
        }
    }
}

#[test]
fn normalizes_text() {
    for (input, output) in [
        (r#" { "aa" : 1 , "b":[ ], "aa":{ } } "#, r#"{"b": [], "aa": {}}"#),
        ("[-0,-0.0,1e2,1.0e-2,1.50]", "[0, 0.0, 100, 0.010, 1.50]"),
        ("[true,false,null]", "[true, false, null]"),
        (r#""\u00e9\/\ud83d\ude00\u001F\b""#, r#""é/😀\u001f\b""#),
    ] {
        assert_eq!(json(input).to_string(), output);
    }
}

#[test]
fn rejects_invalid_text() {
    let structures = ["", "[1,]", "[,1]", "{1:2}", r#"{"a"}"#, r#"{"a":1,}"#, "1 2", "[1"];
    let scalars = ["01", "1.", "+1", "NaN", "nul", "truex", "\"\n\"", "\"a"];
    let escapes = [r#""\x""#, r#""\u12""#, r#""\ud800""#, r#""\udc00""#, r#""\ud800\u0041""#];
    for text in structures.into_iter().chain(scalars).chain(escapes) {
        assert_eq!(Jsonb::parse(text).unwrap_err().state().code(), "22P02", "{text}");
    }
    assert_eq!(Jsonb::parse(r#""\u0000""#).unwrap_err().state().code(), "22P05");
}

#[test]
fn limits_depth_and_size() {
    let deepest = json(&("[".repeat(MAX_DEPTH) + &"]".repeat(MAX_DEPTH)));
    let large = Jsonb::string("x".repeat(1 << 20));
    for result in [
        Jsonb::array(vec![deepest]),
        Jsonb::parse(&"[".repeat(100_000)),
        Jsonb::array(vec![large; MAX_VALUE_BYTES >> 20]),
        Jsonb::parse(&format!("[{}", "1e-16000,".repeat(5_000))),
    ] {
        assert_eq!(result.unwrap_err().state(), SqlState::ProgramLimitExceeded);
    }
}

#[test]
fn orders_as_postgresql() {
    let scalars = ["[]", "null", r#""a""#, r#""b""#, "-1", "2", "false", "true"];
    let arrays = ["[null]", "[1]", "[[]]", "[0, 0]"];
    let objects = ["{}", r#"{"aa": 1}"#, r#"{"b": 0}"#, r#"{"b": 1}"#, r#"{"a": 0, "b": 0}"#];
    let values: Vec<_> = scalars.into_iter().chain(arrays).chain(objects).map(json).collect();
    assert!(values.is_sorted_by(|left, right| left.sql_cmp(right).is_lt()));
    assert!(json("[1.0]").sql_cmp(&json("[1]")).is_eq());
    assert_ne!(json("[1.0]"), json("[1]"));
}

#[test]
fn tests_containment() {
    for (left, right, expected) in [
        ("[1, 2]", "[2, 2, 1.0]", true),
        ("[1]", "1", true),
        ("1", "[1]", false),
        ("[[1]]", "[1]", false),
        ("[[1, 2]]", "[[2], []]", true),
        (r#"{"a": [1]}"#, r#"{"a": 1}"#, false),
        (r#"{"a": {"b": 1, "c": 2}}"#, r#"{"a": {"c": 2}}"#, true),
        ("{}", "[]", false),
    ] {
        assert_eq!(json(left).contains(&json(right)), Ok(expected), "{left} @> {right}");
    }
}

#[test]
fn indents_empty_containers() {
    let expected = "{\n    \"a\": [\n    ],\n    \"b\": [\n        1\n    ]\n}";
    assert_eq!(json(r#"{"a": [], "b": [1]}"#).pretty().unwrap(), expected);
}

#[test]
fn converts_records_and_arrays() {
    let fields = [Field::new("at", Type::TimestampTz), Field::new("x", Type::Float8.array())];
    let floats = [Datum::Float8(1.5e-7), Datum::Float8(f64::NAN), Datum::Null];
    let record =
        Datum::Record([Datum::TimestampTz(Timestamp(0)), Datum::Array(floats.into())].into());
    let value = Jsonb::from_datum(&record, &Type::Record(fields.into()), &Zone::default());
    let expected = r#"{"x": [0.00000015, "NaN", null], "at": "1970-01-01T00:00:00+00:00"}"#;
    assert_eq!(value.unwrap().to_string(), expected);
}

#[test]
fn key_format_is_stable() {
    assert_eq!(key(&json("[]")), [0, 0, 0, 0, 0]);
    assert_eq!(key(&json("[null, [], {}]")), [5, 0, 0, 0, 3, 1, 5, 0, 0, 0, 0, 6, 0, 0, 0, 0]);
    assert_eq!([r#""""#, "0", "true"].map(|text| key(&json(text))[0]), [2, 3, 4]);
}

#[test]
fn random_values_round_trip_and_keys_keep_their_order() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..5_000 {
        let left = random(&mut rng, 3);
        let right = random(&mut rng, 3);
        assert_eq!(json(&left.to_string()), left);
        assert_eq!(json(&left.pretty().unwrap()), left);
        assert_eq!(left.contains(&left), Ok(true));
        assert_eq!(key(&left).cmp(&key(&right)), left.sql_cmp(&right), "{left} and {right}");
        assert_eq!(key(&left).starts_with(&key(&right)), left.sql_cmp(&right).is_eq());
    }
}

#[test]
fn accepted_mutations_round_trip() {
    let mut rng = fastrand::Rng::with_seed(2);
    for _ in 0..5_000 {
        let mut chars: Vec<_> = random(&mut rng, 3).to_string().chars().collect();
        let index = rng.usize(..chars.len());
        chars[index] = rng.choice(['"', '\\', 'u', 'é', '[', '}', ',', '0', ' ']).unwrap();
        if let Ok(value) = Jsonb::parse(&String::from_iter(chars)) {
            assert_eq!(json(&value.to_string()), value);
        }
    }
}
