use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

fn quoted(item: &Option<String>) -> String {
    let quote = |text: &String| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
    item.as_ref().map_or("NULL".to_owned(), quote)
}

#[test]
fn parses_server_text_formats() {
    assert_eq!(array("[0:1][1:1]={{1},{NULL}}"), Some(vec![Some("1".to_owned()), None]));
    assert_eq!(bits("0100000001"), [1, 1]);
    assert_eq!(time_in_utc("01:00:00.5+02:30").unwrap(), "22:30:00.5Z");
    assert_eq!(time_in_utc("23:00:00-02").unwrap(), "01:00:00Z");
    assert_eq!(Interval::read("P-1MT-0.5S").unwrap().microseconds(), -2_629_800_500_000);
    assert_eq!(constant("'it''s'::character varying").unwrap(), "it's");
    assert_eq!(constant("nextval('a'::regclass)"), None);
    assert_eq!(constant("'a'::text || 'b'::text"), None);
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn arrays_and_hstores_round_trip(items in vec(prop::option::of("[a\"\\\\{}, =>ž]{0,6}|NULL"), 0..5)) {
        let written: Vec<String> = items.iter().map(quoted).collect();
        prop_assert_eq!(array(&format!("{{{}}}", written.join(","))), Some(items.clone()));
        let pairs: Vec<String> = written.iter().map(|value| format!("\"k\"=>{value}")).collect();
        prop_assert_eq!(hstore(&pairs.join(", ")), Some(items.into_iter().map(|value| ("k".to_owned(), value)).collect()));
    }

    #[test]
    fn intervals_round_trip(counts: [i32; 5], us in -59_999_999i64..60_000_000) {
        let [a, b, c, d, e] = counts.map(i64::from);
        let interval = Interval([a, b, c, d, e, us]);
        prop_assert_eq!(Interval::read(&interval.to_string()), Some(interval));
    }

    #[test]
    fn item_count_is_bounded_by_input_length(text in "[{}\",\\\\=>PTYMS0-9:+ž' -]{0,24}") {
        let _ = (time_in_utc(&text), constant(&text), Interval::read(&text), bits(&text));
        prop_assert!(array(&text).unwrap_or_default().len() + hstore(&text).unwrap_or_default().len() <= text.len());
    }
}
