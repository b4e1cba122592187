use proptest::prelude::*;

use crate::format::testing::{incompatibilities, seeded};
use crate::format::{Import, PROTOBUF, Parsed};

fn parse(text: &str) -> Parsed {
    Parsed::new(PROTOBUF, text, &[]).unwrap_or_else(|error| panic!("{text}: {error}"))
}

fn reads(syntax: u8, reader: &str, writer: &str) -> Vec<String> {
    let file = |body| {
        format!(
            "syntax = 'proto{syntax}'; message M {{ {body} }} message A {{}} message B {{}} enum E {{ X = 0; }}"
        )
    };
    incompatibilities(PROTOBUF, &file(reader), &file(writer))
}

const PROTO3: &str = r#"
    syntax = "proto3"; package shop.v1; // a comment {
    import "google/protobuf/timestamp.proto"; import "confluent/meta.proto";
    import "confluent/type/decimal.proto"; import public "google/type/date.proto"; import "google/type/timeofday.proto";
    option java_package = "a\"b"; option optimize_for = SPEED;
    enum Kind { option allow_alias = true; NONE = 0; B = 2; A = 1; ALSO_A = 1 [deprecated = true]; reserved 7 to max; }
    message Order {
      message First {}
      map<string, First> lines = 9;
      message Second { reserved 2, 5 to max; reserved "old"; }
      optional int32 count = 3 [json_name = "n"];
      oneof payment { string card_number = 5; Second cash = 4; }
      repeated Kind kinds = 2 [packed = false];
      google.protobuf.Timestamp at = 1 [(confluent.field_meta) = { doc: "é" params: [{ key: "a" value: "b" }] tags: ["x", "y"] }];
    }
    service Shop { rpc Buy(stream Order) returns (Order); rpc Ask(Order) returns (Order) { option deprecated = true; } }"#;

const PROTO2: &str = r#"
    // a comment
    message M { required string a = 1 [default = "x\n"]; optional bytes b = 2 [default = "\001"];
                optional double c = 3 [default = -inf]; extensions 100 to 199; }
    extend M { repeated sint64 more = 100; }"#;

#[test]
fn printed_form_is_equivalent_to_text_and_descriptor() {
    for text in [PROTO3, PROTO2] {
        let parsed = parse(text);
        assert!(!parsed.canonical.contains("comment"), "it was printed: {}", parsed.canonical);
        assert_eq!(parse(&parsed.canonical).canonical, parsed.canonical);
        assert_eq!(parse(&parsed.serialized().unwrap()).canonical, parsed.canonical);
        assert_eq!(parse(&parsed.normalized).normalized, parsed.normalized);
        assert_eq!(parse(&parsed.normalized).read(&parsed), []);
    }
}

#[test]
fn normalizing_sorts_fields_and_not_messages() {
    let parsed = parse("syntax='proto3'; message Z { A b = 2; int32 a = 1; } message A {}");
    let expected =
        "syntax = \"proto3\";\n\nmessage Z {\n  int32 a = 1;\n  .A b = 2;\n}\n\nmessage A {\n}\n";
    assert_eq!(parsed.normalized, expected);
}

#[test]
fn text_with_group_is_stored_verbatim() {
    let text = "message M { optional group G = 1 { optional int32 a = 2; } }";
    assert_eq!(parse(text).canonical, text);
    assert!(Parsed::new(PROTOBUF, &parse(text).serialized().unwrap(), &[]).is_err());
}

#[test]
fn errors_include_location_and_deep_nesting_is_rejected() {
    let error = |text: &str| Parsed::new(PROTOBUF, text, &[]).unwrap_err().to_string();
    let unknown = error("syntax = 'proto3';\nmessage M { Other a = 1; }");
    assert!(unknown.contains(":2:13") && unknown.contains("Other"), "{unknown}");
    assert!(error("import 'other.proto';").contains("other.proto"));
    assert!(error(&"message M { /* } */ ".repeat(50_000)).contains("nested"));
}

#[test]
fn allows_wire_compatible_field_changes() {
    for (one, other) in [
        ("int32 a = 1;", "string b = 2;"),
        ("int32 a = 1;", "uint64 renamed = 1;"),
        ("E a = 1;", "int32 a = 1;"),
        ("string a = 1;", "repeated bytes a = 1;"),
        ("int32 a = 1;", "optional int32 a = 1;"),
        ("int32 a = 1;", "oneof o { int32 a = 1; }"),
        ("map<string, A> a = 1;", "map<string, A> renamed = 1;"),
    ] {
        assert_eq!([reads(3, one, other), reads(3, other, one)].concat(), [""; 0], "{one} {other}");
    }
}

#[test]
fn detects_wire_format_changes() {
    for (syntax, reader, writer, finding) in [
        (3, "sint32 a = 1;", "int32 a = 1;", "FIELD_SCALAR_KIND_CHANGED M.a"),
        (3, "A a = 1;", "string a = 1;", "FIELD_KIND_CHANGED M.a"),
        (3, "A a = 1;", "B a = 1;", "FIELD_NAMED_TYPE_CHANGED M.a"),
        (3, "int32 a = 1;", "repeated int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED M.a"),
        (
            3,
            "map<string, float> a = 1;",
            "map<string, bool> a = 1;",
            "FIELD_SCALAR_KIND_CHANGED M.AEntry.value",
        ),
        (3, "", "message Inner {}", "MESSAGE_REMOVED M.Inner"),
        (3, "oneof o { A a = 1; }", "oneof o { A a = 1; B b = 2; }", "ONEOF_FIELD_REMOVED M.b"),
        (
            3,
            "oneof o { A a = 1; B b = 2; }",
            "A a = 1; B b = 2;",
            "MULTIPLE_FIELDS_MOVED_TO_ONEOF M.o",
        ),
        (2, "required A a = 1;", "optional A a = 1;", "REQUIRED_FIELD_ADDED M.a"),
        (2, "", "required A a = 1;", "REQUIRED_FIELD_REMOVED M.a"),
    ] {
        assert_eq!(reads(syntax, reader, writer), [finding]);
    }
    assert_eq!(incompatibilities(PROTOBUF, "package a;", "package b;"), ["PACKAGE_CHANGED /"]);
}

#[test]
fn imported_messages_are_compared_too() {
    let with = |text| {
        let import = Import { name: "a.proto", text };
        Parsed::new(PROTOBUF, "import 'a.proto'; message M { optional A a = 1; }", &[import])
            .unwrap()
    };
    let found = with("message A { optional float x = 1; }")
        .read(&with("message A { optional bool x = 1; }"));
    assert_eq!(found[0].path, "A.x");
}

#[test]
fn rejects_input_exceeding_linker_limits() {
    use base64::Engine;
    use protox::prost::Message;
    let with = |rest: String| {
        format!(
            "syntax = 'proto2'; import 'google/protobuf/descriptor.proto';
            message N {{ optional N n = 1; optional int32 v = 2; }}
            extend google.protobuf.FileOptions {{ optional N o = 5000; }} {rest}"
        )
    };
    let name = |depth| with(format!("option (o){}.v = 1;", ".n".repeat(depth)));
    let value = |open: &str, depth| {
        with(format!("option (o) = {{ {} {} }};", open.repeat(depth), "}".repeat(depth)))
    };
    let unlinked = |text: String| {
        let file = protox::file::File::from_source("a", &text).unwrap();
        super::STANDARD.encode(file.file_descriptor_proto().encode_to_vec())
    };
    parse(&name(30));
    parse(&value("n {", 31));
    for (text, limit) in [
        (name(10_000), "32 levels deep"),
        (unlinked(name(10_000)), "32 levels deep"),
        (unlinked(value("n {", 10_000)), "32 levels deep"),
        (value("n { # }\n", 10_000), "32 levels deep"),
        ("message M { option (o) = { > }; ".repeat(10_000), "32 levels deep"),
        (format!("package a{};", ".a".repeat(1_000)), "1024 bytes"),
    ] {
        let error = Parsed::new(PROTOBUF, &text, &[]).unwrap_err().to_string();
        assert!(error.contains(limit), "{error}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..seeded() })]

    #[test]
    fn corrupt_descriptor_is_rejected_or_stored_as_valid_text(at in any::<prop::sample::Index>(), byte: u8) {
        use base64::Engine;
        let mut descriptor = super::STANDARD.decode(parse(PROTO2).serialized().unwrap()).unwrap();
        *at.get_mut(&mut descriptor) = byte;
        if let Ok(parsed) = Parsed::new(PROTOBUF, &super::STANDARD.encode(descriptor), &[]) {
            prop_assert_eq!(parse(&parsed.canonical).read(&parsed), []);
        }
    }
}
