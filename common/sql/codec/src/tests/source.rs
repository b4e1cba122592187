use bytes::Bytes;

use super::{Input, Reader, record};

#[test]
fn converts_json_values_exactly_or_names_the_column() {
    for (ty, json, expected) in [
        ("bigint", "-9223372036854775808", "+-9223372036854775808"),
        ("int", "1.0e2", "+100"),
        ("int", "\"12\"", "+12"),
        ("int", "1.5", "error: column \"a\": cannot read a number with a fraction"),
        ("int", "2147483648", "error: column \"a\": integer out of range"),
        ("int", "true", "error: column \"a\": cannot read a boolean"),
        ("numeric", "0.10000000000000000000001", "+0.10000000000000000000001"),
        ("numeric(4, 2)", "1", "+1.00"),
        ("numeric", "\"BNI=\"", "error: column \"a\""),
        ("float8", "1e999", "error: column \"a\""),
        ("text", "1.50", "+1.50"),
        ("text", "{\"b\": 1}", "+{\"b\": 1}"),
        ("text", "\"\\u0000\"", "error: column \"a\""),
        ("varchar(2)", "\"abc\"", "error: column \"a\""),
        ("bytea", "\"AP8=\"", "+\\x00ff"),
        ("jsonb", "\"1\"", "+\"1\""),
        ("jsonb", "null", "+NULL"),
        ("timestamptz", "\"2024-01-02T03:04:05.5+01:00\"", "+2024-01-02 02:04:05.5+00"),
        ("timestamp", "1700000000", "error: column \"a\": cannot read a number without a unit"),
        ("date", "\"01/02/2024\"", "error: column \"a\": the text is not a date"),
        ("date", "\"2024-01-02Z\"", "+2024-01-02"),
        ("int[]", "[1, null]", "+{1,NULL}"),
        ("int[]", "[[1]]", "error: column \"a\": cannot read an array"),
        ("struct<b int, c text>", "{\"B\": 1}", "+(1,)"),
        ("struct<b int>", "{\"b\": []}", "error: column \"a\": field \"b\""),
    ] {
        let value = format!("{{\"a\":{json}}}");
        Reader::new(&format!("CREATE SOURCE s (a {ty})")).check(&[(
            None,
            Some(value.as_str()),
            expected,
        )]);
    }
}

#[test]
fn reads_epoch_numbers_in_the_declared_unit() {
    let sql = "CREATE SOURCE s (t timestamptz, d date) \
               WITH ('timestamp.unit' = 'seconds', 'date.unit' = 'days')";
    Reader::new(sql).check(&[
        (None, Some(r#"{"t":86400,"d":-1}"#), "+1970-01-02 00:00:00+00|1969-12-31"),
        (None, Some(r#"{"t":"1.25"}"#), "+1970-01-01 00:00:01.25+00|NULL"),
        (None, Some(r#"{"t":999999999999999999}"#), "error: column \"t\""),
    ]);
}

#[test]
fn prefers_exact_names_and_rejects_ambiguous_ones() {
    Reader::new("CREATE SOURCE s (userid int, n int)").check(&[
        (None, Some(r#"{"userId":1}"#), "+1|NULL"),
        (None, Some(r#"{"USERID":"x","userid":2,"userId":1}"#), "+2|NULL"),
        (None, Some(r#"{"n":1,"userId":1,"UserID":2}"#), "error: column \"userid\": no field"),
        (None, Some("\u{feff} {}\r\n"), "+NULL|NULL"),
        (Some(r#"{"n":7}"#), Some(r#"{"userid":1}"#), "+1|7"),
        (Some("{not json"), Some(r#"{"userid":1}"#), "+1|NULL"),
        (None, Some(r#"{"n":1,"other":[1,]}"#), "error: invalid JSON"),
        (None, Some(r#"{"n":1} {"n":2}"#), "error: invalid JSON"),
        (None, Some("[1]"), "error: the JSON is not an object"),
        (Some("k"), None, "Tombstone"),
    ]);
}

#[test]
fn errors_contain_no_record_data() {
    let mut reader = Reader::new("CREATE SOURCE s (a int, b date, c uuid, d bytea, e int[])");
    for name in ["a", "b", "c", "d", "e"] {
        let value = format!("{{\"{name}\":\"secret!\"}}");
        let found = reader.read(&record(None, Some(value.as_bytes())));
        assert!(found.starts_with("error") && !found.contains("secret"), "{found}");
    }
}

#[test]
fn tombstones_delete_by_any_form_of_key() {
    Reader::new("CREATE TABLE t (id text PRIMARY KEY, n int)").check(&[
        (Some("a"), Some(r#"{"n":1}"#), "+a|1"),
        (Some("a"), Some(r#"{"id":"a","n":1}"#), "+a|1"),
        (Some("a"), None, "-a|NULL"),
        (Some("007"), Some("null"), "-007|NULL"),
        (Some("\"a\""), None, "-a|NULL"),
        (Some(r#"{"schema":{"type":"struct"},"payload":{"id":"a"}}"#), None, "-a|NULL"),
        (Some(r#"{"other":"a"}"#), None, "error: the record deletes a row"),
        (None, None, "error: the record deletes a row"),
    ]);
}

#[test]
fn rejects_rows_whose_record_key_is_another_primary_key() {
    let sql = "CREATE TABLE t (id int PRIMARY KEY)";
    let row = Some(r#"{"id":100}"#);
    let error = "error: the record's key differs";
    Reader::new(sql).check(&[
        (Some("7"), row, error),
        (Some(r#"{"id":7}"#), row, error),
        (Some("100"), row, "+100"),
        (Some("cust-5"), row, "+100"),
        (Some("cust-5"), None, "error: the record's key: column"),
    ]);
    Reader::new("CREATE TABLE t (id text PRIMARY KEY)").check(&[(Some("cust-100"), row, error)]);
    Reader::new(&format!("{sql} WITH ('key.unrelated' = 'true')")).check(&[
        (Some("7"), row, "+100"),
        (Some("7"), None, "error: the tombstone identifies no row"),
    ]);
}

#[test]
fn rejects_change_events_without_an_envelope() {
    let key = Some(r#"{"id":1}"#);
    let created = Some(r#"{"before":null,"after":{"id":1,"n":5},"source":{},"op":"c"}"#);
    let deleted = Some(r#"{"before":{"id":1},"after":null,"source":{},"op":"d"}"#);
    Reader::new("CREATE TABLE t (id int PRIMARY KEY, n int)").check(&[
        (key, created, "error: it is a change event"),
        (key, deleted, "error: it is a change event"),
        (key, Some(r#"{"op":"d","source":"web"}"#), "+1|NULL"),
    ]);
    Reader::new("CREATE SOURCE s (op text, n int)").check(&[(key, created, "+c|NULL")]);
}

#[test]
fn deleted_field_deletes_a_row_unless_it_is_a_column() {
    let deleted = Some(r#"{"id":1,"n":5,"__deleted":"true"}"#);
    Reader::new("CREATE TABLE t (id int PRIMARY KEY, n int)").check(&[
        (None, Some(r#"{"id":1,"n":5,"__deleted":"false"}"#), "+1|5"),
        (None, deleted, "-1|NULL"),
    ]);
    let sql = "CREATE TABLE t (id int PRIMARY KEY, __deleted text)";
    Reader::new(sql).check(&[(None, deleted, "+1|true")]);
}

#[test]
fn stops_at_a_reordered_header() {
    let stop = "stop: the CSV header differs in column 1; declare the columns in the header's \
                order, or, if the files differ, skip this file with \
                `vltava kafka-streams-groups --reset-offsets` and send it again";
    Reader::new("CREATE SOURCE s (a text, b text) WITH (format = 'csv', header = 'true')")
        .check(&[(None, Some("a,b"), "Skipped"), (None, Some("b,a"), stop)]);
}

#[test]
fn applies_change_events() {
    let sql = "CREATE TABLE t (id int PRIMARY KEY, note text) WITH (envelope = 'debezium')";
    let key = Some(r#"{"id":1}"#);
    Reader::new(sql).check(&[
        (key, Some(r#"{"before":null,"after":{"id":1,"note":"a"},"op":"r"}"#), "+1|a"),
        (key, Some(r#"{"before":{"id":1},"after":{"id":1,"note":"b"},"op":"u"}"#), "+1|b"),
        (key, Some(r#"{"before":{"id":1},"after":{"id":2,"note":"b"},"op":"u"}"#), "-1|NULL +2|b"),
        (None, Some(r#"{"before":{"id":1,"note":""},"after":null,"op":"d"}"#), "-1|NULL"),
        (key, Some(r#"{"op":"d"}"#), "-1|NULL"),
        (key, None, "-1|NULL"),
        (None, Some(r#"{"op":"m"}"#), "Skipped"),
        (None, Some(r#"{"op":"t"}"#), "stop: TRUNCATE"),
        (key, Some(r#"{"id":1}"#), "error: it is not a change event"),
        (
            key,
            Some(r#"{"after":{"id":1,"note":"__debezium_unavailable_value"},"op":"u"}"#),
            "error: column \"note\": the change omits",
        ),
    ]);
}

#[test]
fn rejects_numbers_of_change_events_that_may_be_base64() {
    let table = |options: &str| {
        Reader::new(&format!(
            "CREATE TABLE t (a numeric PRIMARY KEY) WITH (envelope = 'debezium'{options})"
        ))
    };
    let ambiguous = Some(r#"{"op":"c","after":{"a":"1234"}}"#);
    let with_schema = r#"{"schema":{"type":"struct","fields":[{"field":"after","type":"struct",
        "fields":[{"field":"a","type":"string"}]}]},"payload":{"op":"c","after":{"a":"1234"}}}"#;
    let error = "error: column \"a\": the string may be a decimal in Base64";
    table("").check(&[
        (None, ambiguous, error),
        (None, Some(r#"{"op":"c","after":{"a":"+123"}}"#), error),
        (None, Some(r#"{"op":"c","after":{"a":"12.5"}}"#), "+12.5"),
        (None, Some(r#"{"op":"c","after":{"a":1234}}"#), "+1234"),
        (None, Some(with_schema), "+1234"),
    ]);
    table(", 'decimal.handling.mode' = 'string'").check(&[(None, ambiguous, "+1234")]);
}

#[test]
fn takes_logical_types_from_connect_envelopes() {
    let event = r#"{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[
        {"field":"a","type":"bytes","name":"org.apache.kafka.connect.data.Decimal",
         "parameters":{"scale":"2"}},
        {"field":"b","type":"int64","name":"io.debezium.time.MicroTimestamp"},
        {"field":"c","type":"struct","name":"io.debezium.data.VariableScaleDecimal"}]}]},
        "payload":{"op":"c","after":{"a":"BNI=","b":1,"c":{"scale":1,"value":"+y4="}}}}"#;
    let sql = "CREATE TABLE t (a numeric PRIMARY KEY, b timestamp, c numeric) \
               WITH (envelope = 'debezium')";
    let case = (None, Some(event), "+12.34|1970-01-01 00:00:00.000001|-123.4");
    Reader::new(sql).check(&[case, case]);
}

#[test]
fn reads_metadata_and_whole_parts() {
    let mut reader = Reader::new(
        "CREATE SOURCE s (line text) INCLUDE key INCLUDE partition INCLUDE offset \
         INCLUDE timestamp INCLUDE headers WITH (format = 'text')",
    );
    let headers = vec![("a".into(), Some(Bytes::from("x"))), ("b".into(), None)];
    let input = Input {
        partition: 2,
        offset: 3,
        timestamp_ms: 4,
        headers,
        ..record(Some(b"k"), Some(b"v"))
    };
    assert_eq!(
        reader.read(&input),
        r#"+v|\x6b|2|3|1970-01-01 00:00:00.004+00|{"a": "x", "b": null}"#
    );
}

#[test]
fn reads_spreadsheet_exports() {
    let sql = "CREATE SOURCE s (day date, unit_price numeric, note text) \
               WITH (format = 'csv', delimiter = ';', header = 'true')";
    Reader::new(sql).check(&[
        (None, Some("\u{feff}\"Day\";Unit Price;Note\r"), "Skipped"),
        (None, Some("2024-01-02; 1.50 ;\"a;\"\"b\"\"\";;\r\n"), "+2024-01-02|1.50|a;\"b\""),
        (None, Some("2024/01/02;\"\";"), "+2024-01-02|NULL|NULL"),
        (None, Some("2024-01-02;;\"\""), "+2024-01-02|NULL|"),
        (None, Some(";;"), "Skipped"),
        (None, Some("2024-01-02;1,50;"), "error: column \"unit_price\""),
        (None, Some("02.01.2024;1;"), "error: column \"day\""),
        (None, Some("2024-01-02,1,a"), "error: expected 3 cells separated by ';', found 1"),
    ]);
}

#[test]
fn rejects_invalid_options() {
    for (options, expected) in [
        ("format = 'csv', delimeter = ';'", "did you mean \"delimiter\"?"),
        ("delimiter = ';'", "unknown option \"delimiter\""),
        ("format = 'csv', delimiter = 'ab'", "use one character"),
        ("'timestamp.unit' = 'ms'", "use one of seconds, milliseconds"),
        ("format = 'avro'", "spec.schemaRegistry.url"),
    ] {
        let error = Reader::declared(&format!("CREATE SOURCE s (a int) WITH ({options})")).err();
        let error = error.unwrap();
        assert!(error.to_string().contains(expected) && error.location().is_some(), "{error}");
    }
}
