//! Response classification.

use proptest::prelude::*;

use super::item;
use crate::bulk::item::ItemOutcome;
use crate::bulk::response::Outcome;
use crate::bulk::{Operation, Response};
use crate::tests::seeded;

#[test]
fn status_determines_item_outcome() {
    use {ItemOutcome::*, Operation::*};
    for (status, type_, operation, outcome) in [
        (201, "", Index, Written),
        (404, "", Delete, Written),
        (404, "index_not_found_exception", Index, Retry),
        (409, "", Index, Conflict),
        (409, "", Update, Retry),
        (400, "a_type_of_next_year", Index, Rejected),
        (422, "", Create, Rejected),
        (400, "index_closed_exception", Index, Retry),
        (400, "routing_missing_exception", Index, Retry),
        (400, "document_source_missing_exception", Update, Retry),
        (401, "", Index, Retry),
        (403, "cluster_block_exception", Delete, Retry),
        (429, "", Index, Retry),
        (503, "", Index, Retry),
    ] {
        assert_eq!(item(status, type_).outcome(operation), outcome, "{status} {type_}");
    }
}

#[test]
fn document_in_the_failure_store_is_rejected() {
    let body = br#"{"items":[{"create":{"status":201,"failure_store":"used"}}]}"#.to_vec();
    let Outcome::Items(items) = (Response { status: 200, body }).outcome(1) else { panic!() };
    assert_eq!(items[0].outcome(Operation::Create), ItemOutcome::Rejected);
    assert!(items[0].to_string().contains("::failures"));
}

#[test]
fn only_server_errors_reject_records() {
    let servers = r#"{"error":{"type":"x_content_parse_exception","reason":"s3cret"}}"#;
    for (status, body, expected) in [
        (200, r#"{"items":[{"delete":{"status":200}}]}"#, "Items"),
        (200, r#"{"items":[]}"#, "Failed"),
        (200, "<html>", "Failed"),
        (400, "<html>", "Failed"),
        (400, servers, "Invalid"),
        (400, r#"{"error":{"type":"action_request_validation_exception"}}"#, "Failed"),
        (401, servers, "Failed"),
        (302, "", "Failed"),
        (413, "", "TooLarge"),
        (429, "", "Overloaded"),
    ] {
        let outcome = format!("{:?}", Response { status, body: body.into() }.outcome(1));
        assert!(outcome.starts_with(expected), "{status} {body}: {outcome}");
        assert!(status != 401 || !outcome.contains("s3cret"));
    }
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn malformed_response_rejects_no_record(index in 0..60usize, byte: u8, cut: bool) {
        let mut body = br#"{"items":[{"index":{"status":201}},{"update":{"status":200}}]}"#.to_vec();
        if cut { body.truncate(index) } else { body[index] = byte }
        let outcome = Response { status: 200, body }.outcome(2);
        prop_assert!(matches!((outcome, cut), (Outcome::Failed(_), _) | (Outcome::Items(_), false)));
    }
}

#[test]
fn separates_reason_that_quotes_document() {
    let item = r#"{"status":400,"error":{"type":"document_parsing_exception","reason":"'4111'"}}"#;
    let (reason, detail) = serde_json::from_str::<crate::bulk::item::ItemResponse>(item)
        .unwrap()
        .without_record_data();
    assert_eq!(reason, "the server returned 400: document_parsing_exception");
    assert!(detail.unwrap().contains("4111"));
}
