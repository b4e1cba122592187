use proptest::prelude::*;

use super::*;

fn read(product: Product, json: &str) -> Result<Position, OffsetError> {
    Position::read(product, &serde_json::from_str(json).unwrap())
}

#[test]
fn parses_debezium_and_hand_written_offsets() {
    let at = |lsn, in_snapshot| Ok(Position::at(Place::Lsn(lsn), in_snapshot));
    for (json, expected) in [
        (r#"{"lsn_proc":9,"lsn_commit":7,"lsn":9,"txId":1}"#, at(7, false)),
        (r#"{"lsn":9,"snapshot":"INITIAL","snapshot_completed":false}"#, at(9, true)),
        (r#"{"lsn":9,"snapshot":true,"last_snapshot_record":true}"#, at(9, false)),
        (r#"{"lsn_commit":" 7 "}"#, at(7, false)),
    ] {
        assert_eq!(read(Product::Postgres, json), expected, "{json}");
    }
    assert!(
        read(Product::Postgres, r#"{"lsn_commit":-1}"#)
            .unwrap_err()
            .to_string()
            .contains("lsn_commit")
    );
    assert!(read(Product::MySql, r#"{"pos":4}"#).unwrap_err().to_string().contains("file"));
}

#[test]
fn tracks_xa_transaction_from_prepare_to_end() {
    let mut position = read(Product::MySql, r#"{"file":"f","pos":4,"xa_unknown":true}"#).unwrap();
    position.prepare_xa(7);
    let mut position = Position::read(Product::MySql, &position.offset()).unwrap();
    assert_eq!([8, 7, 7].map(|id| position.end_xa(id)), [false, true, false]);
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn offset_round_trips(pos: u64, step: u64, in_snapshot: bool, ids: Vec<u32>, is_xa_unknown: bool, server: Option<u64>, created: Option<u64>, file in "[a-z.0-9]{1,9}") {
        for (product, place) in [(Product::Postgres, Place::Lsn(pos)), (Product::MySql, Place::Binlog { server, file, created, pos })] {
            let tables = if in_snapshot { ids.clone() } else { Vec::new() };
            let xa_prepared = if is_xa_unknown { vec![pos, step] } else { Vec::new() };
            let position = Position { place, step, in_snapshot, tables, is_xa_unknown, xa_prepared, timeline: server, incremental: None };
            prop_assert_eq!(Position::read(product, &position.offset()), Ok(position));
        }
    }
}
