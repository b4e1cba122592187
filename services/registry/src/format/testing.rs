//! Test helpers for schema formats.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::Value;

use super::{Parsed, walk};

/// Returns the kind and path of each incompatibility.
pub(super) fn incompatibilities(schema_type: &str, reader: &str, writer: &str) -> Vec<String> {
    let parse =
        |text| Parsed::new(schema_type, text, &[]).unwrap_or_else(|e| panic!("{text}: {e}"));
    let found = parse(reader).read(&parse(writer));
    found
        .iter()
        .map(|found| format!("{} {}", found.kind, walk::display_path(&found.path)))
        .collect()
}

pub(super) fn seeded() -> ProptestConfig {
    let rng_seed = RngSeed::Fixed(1);
    ProptestConfig {
        cases: 1_000,
        rng_seed,
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

/// Generates JSON with keys and strings drawn from `words`.
pub(super) fn any_json(words: &'static [&'static str]) -> impl Strategy<Value = Value> {
    let word = move || prop::sample::select(words);
    let leaf = prop_oneof![
        4 => word().prop_map(Value::from),
        1 => any::<bool>().prop_map(Value::from),
        1 => (0..4).prop_map(Value::from),
    ];
    leaf.prop_recursive(3, 12, 3, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            prop::collection::vec((word(), inner), 0..3).prop_map(Value::from_iter),
        ]
    })
}
