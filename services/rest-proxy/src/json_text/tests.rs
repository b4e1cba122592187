use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use serde_json::{Value, json};

use super::checks::{any_bytes, split};
use super::{compact, normalize_escapes};

#[test]
fn normalizes_escapes() {
    let input = r#"{"\u00e9":["a\/b",1.50,"\\u\"\u000a"]}"#;
    assert_eq!(normalize_escapes(input.into()), r#"{"é":["a/b",1.50,"\\u\"\n"]}"#);
    let broken = r#"["a","\ud800"]"#;
    assert_eq!(normalize_escapes(broken.into()), broken);
}

proptest! {
    #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), ..Config::default() })]

    #[test]
    fn normalizes_whitespace(texts in prop::collection::vec("[ a\"\\\\\n{é]*", 0..4)) {
        let json = json!({ "a b": texts, "c": [1, { "d": null }] });
        let pretty = format!("{json:#}");
        prop_assert_eq!(compact(&pretty), json.to_string());
    }

    #[test]
    fn splitting_ignores_chunk_boundaries(
        texts in prop::collection::vec("[{}\"\\\\ é]*", 0..5),
        between in "[ \r\n]{0,2}",
        chunk_size in 1..40_usize,
    ) {
        let objects: Vec<Value> = texts.iter().map(|text| json!({ text: { "a": [text] } })).collect();
        let stream: String = objects.iter().flat_map(|it| [it.to_string(), between.clone()]).collect();
        let found = split(stream.as_bytes(), chunk_size).unwrap();
        let found: Vec<Value> = found.iter().map(|it| serde_json::from_slice(it).unwrap()).collect();
        prop_assert_eq!(found, objects);
    }

    #[test]
    fn any_text_passes_the_checks(text in r#"([{}"\\ /é]|\\u00e9|\\ud800){0,12}"#) {
        any_bytes(text.as_bytes());
        any_bytes(format!(r#"{{ "a": "{text}" }}"#).as_bytes());
    }
}
