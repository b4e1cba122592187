use sql_types::{Datum, Field, Jsonb, Type, Zone, text};

use crate::{CsvWriter, JsonWriter};

/// The type, the literal, the CSV cell and the JSON value.
fn samples() -> Vec<(Type, &'static str, &'static str, &'static str)> {
    let record =
        Type::Record([Field::new("z", Type::Float8), Field::new("z", Type::Int4.array())].into());
    let digits = "-12345678901234567890.1234567890123456789000";
    let uuid = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11";
    vec![
        (Type::Bool, "t", "true", "true"),
        (Type::Int2, "-1", "-1", "-1"),
        (Type::Int4, "-2147483648", "-2147483648", "-2147483648"),
        (Type::Int8, "9007199254740993", "9007199254740993", "9007199254740993"),
        (Type::Float4, "0.1", "0.1", "0.1"),
        (Type::Float4, "NaN", "NaN", r#""NaN""#),
        (Type::Float8, "-0", "-0", "-0"),
        (Type::Float8, "-1e300", "-1e+300", "-1e+300"),
        (Type::Float8, "-Infinity", r#""'-Infinity""#, r#""-Infinity""#),
        (Type::Numeric, digits, digits, digits),
        (Type::Numeric, "NaN", "NaN", r#""NaN""#),
        (Type::Text, "", r#""""#, r#""""#),
        (Type::Text, "-1", r#""'-1""#, r#""-1""#),
        (Type::Varchar, "a,\"b\"\n=c", "\"a,\"\"b\"\"\n'=c\"", r#""a,\"b\"\n=c""#),
        (Type::Char, "ž ", r#""ž ""#, r#""ž ""#),
        (Type::Bytea, r"\x00ff", r#""\x00ff""#, r#""\\x00ff""#),
        (Type::Date, "2027-01-08", "2027-01-08", r#""2027-01-08""#),
        (Type::Date, "-infinity", r#""'-infinity""#, r#""-infinity""#),
        (Type::Time, "01:02:03.000004", "01:02:03.000004", r#""01:02:03.000004""#),
        (Type::Timestamp, "2027-01-08 12:00", "2027-01-08 12:00:00", r#""2027-01-08T12:00:00""#),
        (
            Type::TimestampTz,
            "2027-01-08 12:00Z",
            "2027-01-08 13:00:00+01",
            r#""2027-01-08T13:00:00+01:00""#,
        ),
        (Type::Interval, "-1 day", r#""'-1 days""#, r#""-1 days""#),
        (Type::Uuid, uuid, uuid, r#""a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11""#),
        (Type::Jsonb, "-1.50", "-1.50", "-1.50"),
        (Type::Jsonb, r#""=1""#, r#""""'=1""""#, r#""=1""#),
        (Type::Jsonb, r#"{"a":[1,null]}"#, r#""{""a"": [1, null]}""#, r#"{"a": [1, null]}"#),
        (Type::Text.array(), r#"{"",NULL}"#, r#""{"""",NULL}""#, r#"["", null]"#),
        (record, "(NaN,{1})", r#""(NaN,{1})""#, r#"{"z": "NaN", "z_2": [1]}"#),
    ]
}

fn text_columns(names: &[&str]) -> Vec<Field> {
    names.iter().map(|name| Field::new(*name, Type::Text)).collect()
}

#[test]
fn writes_values_of_every_type() {
    let zone = Zone::parse("Europe/Prague").unwrap();
    for (ty, literal, cell, json) in samples() {
        let row = [text::parse(literal, &ty, &zone).unwrap(), Datum::Null];
        let columns = [Field::new("v", ty.clone()), Field::new("n", ty)];

        let mut out = String::new();
        CsvWriter::new(&columns, &zone).write_row(&row, &mut out).unwrap();
        assert_eq!(out, format!("{cell},\r\n"));

        out.clear();
        JsonWriter::lines(&columns, &zone).write_row(&row, &mut out).unwrap();
        assert_eq!(out, format!("{{\"v\": {json}, \"n\": null}}\n"));
        Jsonb::parse(&out).unwrap();
    }
}

#[test]
fn csv_without_escaped_formulas_reads_back_identically() {
    let zone = Zone::utc();
    for (ty, literal, ..) in samples() {
        let row = [text::parse(literal, &ty, zone).unwrap()];
        let columns = [Field::new("v", ty.clone())];
        let mut writer = CsvWriter::new(&columns, zone).with_escaped_formulas(false);
        let mut out = String::new();
        writer.write_row(&row, &mut out).unwrap();

        let cell = out.strip_suffix("\r\n").unwrap();
        let unquoted = cell.strip_circumfix('"', '"').unwrap_or(cell).replace("\"\"", "\"");
        assert_eq!(text::parse(&unquoted, &ty, zone).unwrap(), row[0]);
    }
}

#[test]
fn csv_header_escapes_formulas_and_keeps_repeated_names() {
    let mut out = String::new();
    let writer = CsvWriter::new(&text_columns(&["=1+1", "a", "a"]), Zone::utc());
    writer.with_line_feeds().write_header(&mut out);
    assert_eq!(out, "\"'=1+1\",\"a\",\"a\"\n");
}

#[test]
fn json_gives_repeated_names_an_unused_suffix() {
    let columns = text_columns(&["a", "a", "a_2", "a", "\""]);
    let row = ["1", "2", "3", "4", "5"].map(Datum::from);
    let mut out = String::new();
    JsonWriter::lines(&columns, Zone::utc()).write_row(&row, &mut out).unwrap();
    assert_eq!(out.trim_end(), r#"{"a": "1", "a_3": "2", "a_2": "3", "a_4": "4", "\"": "5"}"#);
}

#[test]
fn json_array_has_one_line_per_row() {
    for (rows, expected) in [(0, "[]\n"), (2, "[\n{\"a\": null},\n{\"a\": null}\n]\n")] {
        let mut writer = JsonWriter::array(&text_columns(&["a"]), Zone::utc());
        let mut out = String::new();
        for _ in 0..rows {
            writer.write_row(&[Datum::Null], &mut out).unwrap();
        }
        writer.finish(&mut out);
        assert_eq!(out, expected);
    }
}

#[test]
fn failed_row_leaves_the_output_unchanged() {
    let mut writer = JsonWriter::array(&[Field::new("a", Type::Int4.array())], Zone::utc());
    let mut out = String::from("before");
    writer.write_row(&[Datum::Int4(1)], &mut out).unwrap_err();
    assert_eq!(out, "before");
}
