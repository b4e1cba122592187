//! Kafka's serdes beside the bytes that its own classes write: `tests/peers/Serdes.java` prints `kafka.txt`.

use super::Format;
use crate::{Value, json};
use bytes::Bytes;
use proptest::prelude::*;

fn format(name: &str) -> Format {
    Format::from_name(name).unwrap()
}

fn value(text: &str) -> Value {
    json::read(text.as_bytes()).unwrap()
}

fn unhex(text: &str) -> Bytes {
    let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).unwrap();
    (0..text.len()).step_by(2).map(byte).collect()
}

#[test]
fn bytes_are_those_of_kafkas_serializers() {
    let lines: Vec<&str> = include_str!("kafka.txt").lines().collect();
    assert!(lines.len() > 20);
    for line in lines {
        let [name, text, hex] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let (format, bytes) = (format(name), (hex != "null").then(|| unhex(hex)));
        assert_eq!(format.to_string(), name);
        assert_eq!(format.write(&value(text)).unwrap(), bytes, "{line}");
        assert_eq!(format.read(bytes.as_ref()).unwrap(), value(text), "{line}");
    }
}

#[test]
fn a_uuid_is_in_lower_case() {
    let upper = "123E4567-E89B-12D3-A456-426614174000";
    let lower = upper.to_lowercase();
    assert_eq!(format("uuid").write(&upper.into()).unwrap().unwrap(), lower);
    assert_eq!(format("uuid").read(Some(&upper.into())).unwrap(), lower.into());
}

#[test]
fn a_value_that_does_not_fit_is_refused() {
    for (name, text, message) in [
        ("int", "2147483648", "2147483648 is out of the range of int: write it as long"),
        ("short", "-32769", "-32769 is out of the range of short"),
        ("float", "1e39", "is out of the range of float: write it as double"),
        ("int", "1.5", "a double cannot be written as int"),
        ("uuid", r#""123e4567""#, "the text is not a uuid"),
        ("void", "1", "cannot be written as void"),
        ("list(int)", "1", "cannot be written as list(int)"),
        ("list(int)", r#"[1,"2"]"#, "element 1: a string cannot be written as int"),
    ] {
        let error = format(name).write(&value(text)).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn bytes_of_another_format_are_refused() {
    for (name, hex, message) in [
        ("int", "0000000000000001", "8 bytes are not a valid int: it has 4"),
        ("void", "", "0 bytes are not a valid void"),
        ("list(string)", "000000000000000000", "it begins with the byte 0x00"),
        ("list(string)", "017fffffff", "the bytes end before the list does"),
        ("list(string)", "0100000001fffffffe", "-2 is not a valid length"),
        ("list(short)", "00000000000000000100000001", "2 bytes follow its last element"),
    ] {
        let error = format(name).read(Some(&unhex(hex))).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
}

proptest! {
    #[test]
    fn a_list_is_read_as_it_was_written_and_no_part_of_it_is(
        numbers: Vec<Option<i16>>,
        cut: prop::sample::Index,
    ) {
        let as_int: fn(i16) -> Value = |number| Value::Int(number.into());
        let as_text: fn(i16) -> Value = |number| number.to_string().into();
        for (name, element) in [("list(short)", as_int), ("list(string)", as_text)] {
            let list = Value::list(numbers.iter().map(|n| n.map_or(Value::Null, element)).collect());
            let bytes = format(name).write(&list).unwrap().unwrap();
            prop_assert_eq!(format(name).read(Some(&bytes)).unwrap(), list);
            prop_assert!(format(name).read(Some(&bytes.slice(..cut.index(bytes.len())))).is_err());
        }
    }

    #[test]
    fn no_bytes_make_more_elements_than_they_are_long(
        bytes in prop::collection::vec(prop::sample::select(&[0_u8, 0, 0, 0, 1, 2, 255][..]), 0..24),
    ) {
        for name in ["list(short)", "list(bytes)"] {
            if let Ok(Value::List(elements)) = format(name).read(Some(&bytes.clone().into())) {
                prop_assert!(elements.len() < bytes.len());
            }
        }
    }
}
