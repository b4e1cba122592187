use proptest::prelude::*;

use super::*;

#[test]
fn parses_range_boundaries() {
    assert_eq!(read_date("0001-12-31 BC"), read_date("0001-01-01").map(|day| day - 1));
    assert_eq!(read_date("0000-00-00"), None);
    assert_eq!(read_date("2023-02-31"), read_date("2023-03-03"));
    assert_eq!(read_date("4714-11-24 BC"), Some(-2_440_588));
    assert_eq!(read_date("5874897-12-31"), Some(2_145_042_905));
    assert_eq!(read_time("-838:59:59.5"), Some(-3_020_399_500_000));
    assert_eq!(read_time("24:00:00"), Some(DAY_US));
    assert_eq!(zoned(1_500_000, 3), Some(Value::string("1970-01-01T00:00:01.500Z")));
    assert_eq!(zoned(0, 0), Some(Value::string("1970-01-01T00:00:00Z")));
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn timestamps_agree_with_the_calendar(us in -62_000_000_000_000_000i64..250_000_000_000_000_000) {
        let text = civil(us).unwrap().to_string().replace('T', " ");
        prop_assert_eq!(read_timestamp(&text), Some(us));
    }

    #[test]
    fn rejects_timestamp_with_letters(text in "[0-9]{1,11}-[0-9]{1,3}-[0-9]{1,11} -?[0-9]{1,11}:[0-9]{1,11}:[0-9.]{1,12}") {
        read_timestamp(&text);
        prop_assert_eq!(read_timestamp(&format!("{text}x")), None);
    }
}
