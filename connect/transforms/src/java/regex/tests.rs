use proptest::prelude::*;

use super::*;

#[test]
fn matching_agrees_with_java() {
    for (pattern, yes, no) in [
        (r"(?!_).*", "orders", "_schemas"),
        (r".*(?<!-dlq)", "orders", "orders-dlq"),
        (r"(?i)db\.[a-c&&[^b]]+", "DB.aC", "db.b"),
        (r"\Qa.b\E\d{2,3}", "a.b12", "axb12"),
        (r"(\w+)-\1", "ab-ab", "ab-ba"),
        (r"a*+b|a++a", "aab", "aaa"),
    ] {
        let regex = Regex::new(pattern).unwrap();
        assert_eq!((regex.matches(yes), regex.matches(no)), (Ok(true), Ok(false)), "{pattern}");
    }
}

#[test]
fn replaces_groups_by_number_and_name() {
    let regex = Regex::new(r"(\w+)\.(?<table>\w+)").unwrap();
    let by = Replacement::new(r"${table}_$10\$", &regex).unwrap();
    assert_eq!(regex.replace_first("shop.orders", &by).unwrap(), "orders_shop0$");
    for invalid in ["$3", "${other}", "${table", "$", "\\"] {
        assert!(Replacement::new(invalid, &regex).is_err(), "{invalid}");
    }
}

#[test]
fn enforces_step_and_size_limits() {
    assert_eq!(Regex::new("(a+)+b").unwrap().matches(&"a".repeat(60)), Err(TooManySteps));
    for pattern in ["(".repeat(1000), "[".repeat(1000), "((){999}){99999999}".to_owned()] {
        assert_eq!(Regex::new(&pattern).unwrap_err(), PatternError::TooLarge);
    }
    assert!(matches!(Regex::new(r"\p{L}"), Err(PatternError::Unsupported { .. })));
}

proptest! {
    #![proptest_config(crate::tests::seeded())]

    #[test]
    fn quoted_text_matches_literally(text in "[^E]{0,8}") {
        let regex = Regex::new(&format!(r"\Q{text}\E")).unwrap();
        prop_assert_eq!(regex.matches(&text), Ok(true));
        prop_assert_eq!(regex.matches(&format!("{text}a")), Ok(false));
    }

    #[test]
    fn identity_replacement_changes_nothing(
        pattern in r"[aé1().|*+?^$<=!{},\[\]\\-]{0,8}",
        text in "[aé1\n]{0,6}",
    ) {
        if let Ok(regex) = Regex::new(&pattern) {
            let identity = Replacement::new("$0", &regex).unwrap();
            prop_assert_eq!(regex.replace_first(&text, &identity), Ok(text));
        }
    }
}
