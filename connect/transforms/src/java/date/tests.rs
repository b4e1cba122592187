use proptest::prelude::*;

use super::*;

#[test]
fn formatting_matches_java() {
    let write = |pattern, ms| DateFormat::new(pattern).unwrap().write(ms);
    assert_eq!(write("EEE, d MMM yy h:mm a z", 1_700_000_000_000), "Tue, 14 Nov 23 10:13 PM UTC");
    assert_eq!(write("YYYY-'W'ww yyyy", 1_735_516_800_000), "2025-W01 2024");
    assert_eq!(iso::DATE.write(-62_135_769_600_000), "0001-01-01");
    assert_eq!(iso::TIME.write(1), "00:00:00.001Z");
}

#[test]
fn rejects_unsupported_patterns() {
    assert_eq!(DateFormat::new("yyyy-MM-ddTHH").unwrap_err(), FormatError::Letter('T'));
    assert_eq!(DateFormat::new("'T").unwrap_err(), FormatError::Quote);
    let by_week = DateFormat::new("YYYY-MM-dd").unwrap();
    assert_eq!(by_week.check_readable(), Err(FormatError::Unreadable('Y')));
}

proptest! {
    #![proptest_config(crate::tests::seeded())]

    #[test]
    fn round_trips(ms in -62_135_769_600_000_i64..1 << 50) {
        prop_assert_eq!(iso::TIMESTAMP.read(&iso::TIMESTAMP.write(ms)), Ok(ms));
    }

    #[test]
    fn arbitrary_input_never_panics(
        pattern in "[GyYMLwWDdFEuaHkKhmsSzZX'é:-]{0,6}",
        ms: i64,
        text in "[0-9é :+-]{0,20}",
    ) {
        if let Ok(format) = DateFormat::new(&pattern) {
            let read = format.read(&format.write(ms)).or(format.read(&text));
            prop_assert!(read.is_err() || format.check_readable().is_ok());
        }
    }
}
