use proptest::prelude::*;

use super::*;

#[test]
fn types_only_widen() {
    for (old, new, merged) in [
        ("int", "bigint", "bigint"),
        ("bigint", "int", "bigint"),
        ("string", "double", "string"),
        ("decimal(9,2)", "decimal(8,4)", "decimal(11,4)"),
        ("map<string,array<float>>", "map<string,array<double>>", "map<string,array<double>>"),
        (
            "struct<A:int,b:decimal(9,2)>",
            "struct<c:struct<d:int,e:int>,a:bigint>",
            "struct<A:bigint,b:decimal(9,2),c:struct<d:int,e:int>>",
        ),
    ] {
        assert_eq!(merge(old, new), merged);
    }
}

#[test]
fn column_reads_only_compatible_types() {
    for (column, file, expected) in [
        ("bigint", "int", true),
        ("varchar(9)", "string", true),
        ("bigint", "timestamp", true),
        ("decimal(11,4)", "decimal(9,2)", true),
        ("struct<A:int,b:string>", "struct<a:int>", true),
        ("int", "string", false),
        ("bigint", "double", false),
        ("date", "timestamp", false),
        ("decimal(9,2)", "binary", false),
        ("array<int>", "int", false),
        ("map<string,struct<a:int>>", "map<string,struct<a:string>>", false),
    ] {
        assert_eq!(can_read(column, file), expected, "{column} {file}");
    }
}

fn types() -> impl Strategy<Value = String> {
    r"int|bigint|string|decimal\(9,2\)".prop_recursive(3, 12, 3, |inner| {
        prop_oneof![
            inner.clone().prop_map(|item| format!("array<{item}>")),
            prop::collection::btree_map("[abc]", inner, 0..3).prop_map(|fields| {
                let fields: Vec<_> =
                    fields.iter().map(|(name, type_)| format!("{name}:{type_}")).collect();
                format!("struct<{}>", fields.join(","))
            }),
        ]
    })
}

proptest! {
    #![proptest_config(crate::seeded())]

    /// Otherwise two tasks would change a table back and forth.
    #[test]
    fn type_merge_is_idempotent(a in types(), b in types()) {
        let merged = merge(&a, &b);
        prop_assert_eq!([merge(&merged, &a), merge(&merged, &b)], [merged.clone(), merged]);
    }

    #[test]
    fn keeps_unparsable_type(old in "[a-z<>,:()é]{0,12}") {
        prop_assert_eq!(merge(&old, "array<int>"), old);
    }
}
