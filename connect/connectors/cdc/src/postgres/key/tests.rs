use super::*;
use crate::postgres::catalog::UniqueIndex;
use crate::postgres::pgoutput::Attribute;

/// Each letter is a column. The log has `a`, `b` and `c`, and the identity `abc` is the full one.
fn chosen(identity: &str, catalog: [&str; 2], stored: &str) -> String {
    chosen_with_indexes(identity, catalog, &[], stored)
}

fn chosen_with_indexes(
    identity: &str,
    [columns, primary]: [&str; 2],
    indexes: &[&str],
    stored: &str,
) -> String {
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
        unique_indexes: indexes
            .iter()
            .map(|index| UniqueIndex {
                columns: index.chars().map(String::from).collect(),
                is_deferrable: false,
            })
            .collect(),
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

#[test]
fn keeps_stored_key_whose_index_has_another_column_order() {
    for (case, identity, index, stored, expected) in [
        ("the table's order, as in release 0.2", "ab", "ba", "", "ab"),
        ("the identity becomes full", "abc", "ba", "ab", "ab"),
        ("the index becomes the identity", "ab", "ba", "ba", "ba"),
        ("a wider index", "abc", "bac", "ab", ""),
        ("another index", "abc", "bc", "ab", ""),
    ] {
        assert_eq!(
            chosen_with_indexes(identity, ["abc", ""], &[index], stored),
            expected,
            "{case}"
        );
    }
}

#[test]
fn warns_when_columns_of_stored_key_change() {
    let table = TableName { namespace: "public".into(), name: "t".into() };
    e2e::warnings::capture();
    for (old, new, count) in
        [("", "a", 0), ("ab", "ab", 0), ("ab", "ba", 1), ("a", "b", 1), ("a", "", 1)]
    {
        let stored: StoredKey = old.chars().map(|name| (name.into(), String::new())).collect();
        let key: Vec<String> = new.chars().map(String::from).collect();
        warn_if_changed(&table, &stored, &key);
        assert_eq!(e2e::warnings::take().len(), count, "{old} to {new}");
    }
}
