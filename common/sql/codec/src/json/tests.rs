use fastrand::Rng;
use serde_json::{Value as Json, json};
use sql_types::{Datum, Field, Jsonb, Numeric, Result, Type, Zone};

use super::{ObjectPlan, ObjectWriter, Reader, Scratch, validate};
use crate::scalar::Settings;

const CASES: usize = 5_000;

fn columns() -> Vec<Field> {
    let point = [Field::new("x", Type::Int4), Field::new("label", Type::Text)];
    vec![
        Field::new("id", Type::Int8),
        Field::new("name \"\u{17e}\"", Type::Text),
        Field::new("price", Type::Numeric),
        Field::new("ratio", Type::Float8),
        Field::new("blob", Type::Bytea),
        Field::new("points", Type::Record(point.into()).array()),
        Field::new("extra", Type::Jsonb),
    ]
}

fn read(text: &str, columns: &[Field], slots: &[Option<usize>]) -> Result<Vec<Datum>> {
    let plan = ObjectPlan::new(columns, slots, None);
    let mut row = vec![None; slots.iter().flatten().count()];
    Reader::new(text, &Settings::default(), &mut Scratch::default()).read_row(&plan, &mut row)?;
    Ok(row.into_iter().map(Option::unwrap_or_default).collect())
}

fn random_text(rng: &mut Rng) -> String {
    let alphabet = ['a', 'Z', ' ', '"', '\\', '/', '\n', '\u{1}', '\u{8}', '\u{17e}', '\u{1f600}'];
    (0..rng.usize(..30)).map(|_| alphabet[rng.usize(..alphabet.len())]).collect()
}

fn random_json(rng: &mut Rng, depth: usize) -> Json {
    match rng.u8(..if depth == 0 { 4 } else { 6 }) {
        0 => Json::Null,
        1 => json!(rng.bool()),
        2 => json!(rng.i64(..)),
        3 => json!(random_text(rng)),
        4 => (0..rng.usize(..4)).map(|_| random_json(rng, depth - 1)).collect(),
        _ => (0..rng.usize(..4)).map(|_| (random_text(rng), random_json(rng, depth - 1))).collect(),
    }
}

fn random_row(rng: &mut Rng) -> Vec<Datum> {
    let point = |rng: &mut Rng| Datum::Record([rng.i32(..).into(), random_text(rng).into()].into());
    let extra = json!([random_json(rng, 3)]).to_string();
    let values = [
        Datum::Int8(rng.i64(..) >> rng.u32(..64)),
        Datum::from(random_text(rng)),
        Datum::Numeric(Numeric::from_scaled(rng.i64(..) >> rng.u32(..64), rng.u16(..25))),
        Datum::Float8(f64::from_bits(rng.u64(..))),
        Datum::Bytea((0..rng.usize(..9)).map(|_| rng.u8(..)).collect()),
        Datum::Array((0..rng.usize(..3)).map(|_| point(rng)).collect()),
        Datum::Jsonb(Jsonb::parse(&extra).unwrap()),
    ];
    values.into_iter().map(|value| if rng.u8(..6) == 0 { Datum::Null } else { value }).collect()
}

fn write(row: &[Datum]) -> String {
    let mut text = String::new();
    ObjectWriter::new(&columns()).write(row.iter(), Zone::utc(), &mut text).unwrap();
    text
}

#[test]
fn reads_any_projection_of_written_rows() {
    let mut rng = Rng::with_seed(1);
    let columns = columns();
    for _ in 0..CASES {
        let row = random_row(&mut rng);
        let written = write(&row);
        let unknown = serde_json::to_string_pretty(&random_json(&mut rng, 3)).unwrap();
        let text = format!("{{ \"unknown\" : {unknown} ,\r\n{}", &written[1..]);
        let text = if rng.bool() { text.replace('\u{1f600}', "\\ud83d\\uDE00") } else { text };
        let text = if rng.bool() { text.replace("\"points\":", "\"Points\":") } else { text };

        let mut slots = Vec::new();
        let mut expected = Vec::new();
        for value in row {
            let slot = rng.bool().then_some(expected.len());
            expected.extend(slot.map(|_| value));
            slots.push(slot);
        }
        assert_eq!(read(&text, &columns, &slots), Ok(expected), "{text}");
    }
}

#[test]
fn accepts_the_same_syntax_as_serde_json() {
    let mut rng = Rng::with_seed(2);
    let columns = columns();
    let all: Vec<_> = (0..columns.len()).map(Some).collect();
    let none = vec![None; columns.len()];
    let alphabet: Vec<char> = "{}[]\",:\\ue0-. tn\n".chars().collect();
    for _ in 0..CASES {
        let mut chars: Vec<char> = write(&random_row(&mut rng)).chars().collect();
        // The opening brace stays, so that a valid text is an object.
        let index = rng.usize(1..chars.len());
        match rng.u8(..4) {
            0 => chars.truncate(index),
            1 => _ = chars.remove(index),
            2 => chars[index] = alphabet[rng.usize(..alphabet.len())],
            _ => chars.insert(index, alphabet[rng.usize(..alphabet.len())]),
        }
        let text: String = chars.into_iter().collect();
        let is_valid = serde_json::from_str::<&serde_json::value::RawValue>(&text).is_ok();
        assert_eq!(validate(&text).is_ok(), is_valid, "{text}");
        for slots in [&all, &none] {
            assert!(is_valid || read(&text, &columns, slots).is_err(), "{text}");
        }
    }
}

#[test]
fn limits_the_depth_of_unread_members() {
    let text = format!("{{\"a\":{}", "[".repeat(100_000));
    assert!(read(&text, &[], &[]).unwrap_err().message().contains("nested deeper"));
}

#[test]
fn does_not_confuse_names_that_differ_in_one_byte() {
    for length in 1..24 {
        let name = "a".repeat(length);
        let columns = [Field::new(&name, Type::Int4)];
        for index in 0..=length {
            let mut other = name.clone();
            other.replace_range(index..length.min(index + 1), "b");
            let read_member = |name| {
                read(&format!("{{\"{name}\":1,\"padding\":\"12345678\"}}"), &columns, &[Some(0)])
            };
            assert_eq!(read_member(&name), Ok(vec![Datum::Int4(1)]));
            assert_eq!(read_member(&other), Ok(vec![Datum::Null]));
        }
    }
}
