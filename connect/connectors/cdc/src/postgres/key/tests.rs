use super::*;
use crate::postgres::pgoutput::Attribute;
use crate::selection::TableName;

/// Each letter is a column. The log has `a`, `b` and `c`, and the identity `abc` is the full one.
fn chosen(identity: &str, [columns, primary]: [&str; 2], stored: &str) -> String {
    let attribute = |name: char| Attribute {
        name: name.into(),
        type_id: 23,
        modifier: -1,
        is_identity: identity.contains(name),
    };
    let relation = Relation {
        id: 1,
        name: TableName { namespace: "public".into(), name: "t".into() },
        has_full_identity: identity == "abc",
        columns: "abc".chars().map(attribute).collect(),
    };
    let required =
        |name: char| (name.into(), Constraints { is_required: true, default: String::new() });
    let mut details = TableDetails {
        constraints: columns.chars().map(required).collect(),
        primary_key: primary.chars().map(String::from).collect(),
        ..TableDetails::default()
    };
    let stored = stored.chars().map(|name| (name.into(), String::new())).collect();
    choose(&relation, &mut details, &stored).concat()
}

#[test]
fn falls_back_to_stored_key() {
    for (case, identity, catalog, stored, expected) in [
        ("dropped", "abc", ["", ""], "ba", "ba"),
        ("dropped, with the order of the key", "ab", ["", ""], "ba", "ba"),
        ("renamed", "abc", ["xbc", "x"], "a", "a"),
        ("the key's column dropped", "abc", ["bc", ""], "a", "a"),
        ("a new key", "abc", ["abc", "b"], "a", "b"),
        ("no key any more", "abc", ["abc", ""], "a", ""),
        ("a wider identity", "ab", ["abc", "c"], "a", "ab"),
        ("never read", "abc", ["", ""], "", ""),
    ] {
        assert_eq!(chosen(identity, catalog, stored), expected, "{case}");
    }
}
