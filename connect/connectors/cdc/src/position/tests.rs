use proptest::prelude::*;

use super::*;

fn read(database_kind: DatabaseKind, json: &str) -> Result<Position, OffsetError> {
    Position::read(database_kind, &serde_json::from_str(json).unwrap())
}

#[test]
fn parses_debezium_and_hand_written_offsets() {
    let at = |lsn, in_snapshot| Ok(Position::at(LogPosition::Lsn(lsn), in_snapshot));
    for (json, expected) in [
        (r#"{"lsn_proc":9,"lsn_commit":7,"lsn":9,"txId":1}"#, at(7, false)),
        (r#"{"lsn":9,"snapshot":"INITIAL","snapshot_completed":false}"#, at(9, true)),
        (r#"{"lsn":9,"snapshot":true,"last_snapshot_record":true}"#, at(9, false)),
        (r#"{"lsn_commit":" 7 "}"#, at(7, false)),
    ] {
        assert_eq!(read(DatabaseKind::Postgres, json), expected, "{json}");
    }
    assert!(
        read(DatabaseKind::Postgres, r#"{"lsn_commit":-1}"#)
            .unwrap_err()
            .to_string()
            .contains("lsn_commit")
    );
    assert!(read(DatabaseKind::MySql, r#"{"pos":4}"#).unwrap_err().to_string().contains("file"));
}

#[test]
fn tracks_xa_transaction_from_prepare_to_end() {
    let mut position =
        read(DatabaseKind::MySql, r#"{"file":"f","pos":4,"xa_unknown":true}"#).unwrap();
    position.prepare_xa(7);
    let mut position = Position::read(DatabaseKind::MySql, &position.offset()).unwrap();
    assert_eq!([8, 7, 7].map(|id| position.end_xa(id)), [false, true, false]);
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn offset_round_trips(pos: u64, step: u64, in_snapshot: bool, ids: Vec<u32>, is_xa_unknown: bool, server: Option<u64>, created: Option<u64>, file in "[a-z.0-9]{1,9}") {
        for (database_kind, log_position) in [(DatabaseKind::Postgres, LogPosition::Lsn(pos)), (DatabaseKind::MySql, LogPosition::Binlog { server, file, created, pos })] {
            let tables = if in_snapshot { ids.clone() } else { Vec::new() };
            let xa_prepared = if is_xa_unknown { vec![pos, step] } else { Vec::new() };
            let position = Position { log_position, step, in_snapshot, tables, is_xa_unknown, xa_prepared, timeline: server, publication: server.map(|_| "p".into()), last_commit: created.map(|lsn| Commit { lsn, time_us: 5 }), incremental: None, table_lists: created.map(|_| "{}".into()) };
            prop_assert_eq!(Position::read(database_kind, &position.offset()), Ok(position));
        }
    }
}
