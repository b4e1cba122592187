use proptest::prelude::*;

use super::*;

/// `(a int unsigned PRIMARY KEY, b varchar(300))`.
const EVENT: [u8; 23] =
    [2, 3, 15, 2, 44, 1, 2, 1, 1, 0x80, 2, 1, 45, 4, 4, 1, b'a', 1, b'b', 8, 1, 0, 0];

fn read(bytes: &[u8]) -> Result<Description, CdcError> {
    let dialect = Dialect { is_mariadb: false, charsets: HashMap::from([(45, Charset::Utf8)]) };
    describe(
        TableName { namespace: "shop".into(), name: "t".into() },
        Cursor(bytes.to_vec().into()),
        &dialect,
    )
}

#[test]
fn table_map_requires_column_names() {
    let table = read(&EVENT).unwrap();
    let fields: Vec<_> = table
        .fields
        .iter()
        .map(|field| (&*field.name, &field.kind, field.is_required, field.width))
        .collect();
    assert_eq!(
        fields,
        [
            ("a", &Kind::Integer { bytes: 4, is_unsigned: true }, true, 0),
            ("b", &Kind::Text, false, 2)
        ]
    );
    assert_eq!(table.key, ["a"]);
    assert!(read(&EVENT[..13]).unwrap_err().to_string().contains("binlog_row_metadata=FULL"));
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn key_of_corrupt_event_uses_only_existing_columns(damage in prop::collection::vec((0..EVENT.len(), any::<u8>()), 1..3)) {
        let mut bytes = EVENT;
        damage.into_iter().for_each(|(index, byte)| bytes[index] = byte);
        if let Ok(table) = read(&bytes) {
            prop_assert!(table.key.iter().all(|name| table.fields.iter().any(|field| field.name == *name)));
        }
    }
}
