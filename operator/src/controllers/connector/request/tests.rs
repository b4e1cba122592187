use super::*;

const STOPPED: Situation =
    Situation { is_new: false, is_as_specified: true, state: ConnectorState::Stopped };
const RUNNING: Situation = Situation { state: ConnectorState::Running, ..STOPPED };

fn asking(key: &str, value: &str) -> Annotations {
    BTreeMap::from([(key.to_owned(), value.to_owned())])
}

#[test]
fn a_reset_waits_for_the_stop_and_is_sent_once_even_if_no_answer_was_recorded() {
    let (asked, mut details) = (asking(RESET_OFFSETS, "1"), ConnectorDetails::default());
    assert_eq!(next(&asked, &mut details, Situation { is_as_specified: false, ..STOPPED }), None);
    assert_eq!(next(&asked, &mut details, STOPPED), Some((Kind::ResetOffsets, Call::ResetOffsets)));
    for (annotations, situation) in
        [(&asked, STOPPED), (&asked, RUNNING), (&Annotations::new(), RUNNING), (&asked, STOPPED)]
    {
        assert_eq!(next(annotations, &mut details, situation), None);
    }
    assert!(failure(&asked, &mut details).unwrap().message().contains("interrupted"));
    assert!(next(&asking(RESET_OFFSETS, "2"), &mut details, STOPPED).is_some());
}

#[test]
fn a_reset_of_a_running_connector_fails_and_a_later_stop_does_not_revive_it() {
    let (asked, mut details) = (asking(RESET_OFFSETS, "1"), ConnectorDetails::default());
    assert_eq!(next(&asked, &mut details, RUNNING), None);
    assert_eq!(next(&asked, &mut details, STOPPED), None);
    assert!(failure(&asked, &mut details).unwrap().message().contains("spec.state is stopped"));
    assert_eq!(failure(&Annotations::new(), &mut details), None);
}

#[test]
fn requests_that_an_object_is_created_with_are_skipped() {
    let asked: Annotations =
        Kind::ALL.iter().flat_map(|kind| asking(kind.annotation(), "{}")).collect();
    let mut details = ConnectorDetails::default();
    assert_eq!(next(&asked, &mut details, Situation { is_new: true, ..STOPPED }), None);
    assert_eq!(next(&asked, &mut details, STOPPED), None);
    assert_eq!(failure(&asked, &mut details), None);
}

#[test]
fn offsets_are_json_and_trailing_newline_is_ignored() {
    let json = r#"{"offsets":[{"partition":{"filename":"lines.txt"},"offset":{"position":3}}]}"#;
    let mut details = ConnectorDetails::default();
    let call = Call::AlterOffsets(serde_json::from_str(json).unwrap());
    assert_eq!(next(&asking(ALTER_OFFSETS, json), &mut details, STOPPED).unwrap().1, call);
    assert_eq!(next(&asking(ALTER_OFFSETS, &format!("{json}\r\n")), &mut details, STOPPED), None);
    let broken = asking(ALTER_OFFSETS, "{offsets");
    assert_eq!(next(&broken, &mut details, STOPPED), None);
    assert!(failure(&broken, &mut details).unwrap().message().contains("line 1 column 2"));
}

#[test]
fn a_revert_to_an_earlier_value_repeats_nothing() {
    let mut details = ConnectorDetails::default();
    let values = || (0..=MAX_EARLIER).map(|value| asking(RESET_OFFSETS, &value.to_string()));
    for asked in values() {
        assert!(next(&asked, &mut details, STOPPED).is_some());
    }
    for (asked, situation) in values().zip([STOPPED, RUNNING].into_iter().cycle()) {
        assert_eq!(next(&asked, &mut details, situation), None);
        assert_eq!(failure(&asked, &mut details), None);
        assert!(skipped(&asked, &mut details).unwrap().contains(RESET_OFFSETS));
    }
    assert!(next(&asking(RESET_OFFSETS, "new"), &mut details, STOPPED).is_some());
    assert_eq!(details.reset_offsets.unwrap().earlier.len(), MAX_EARLIER);
}
