//! Fuzzes the HTTP source's response parsers, and the host policy's. Sends no request.
#![no_main]

#[path = "../../../connect/connectors/http/src/source/response.rs"]
mod response;

libfuzzer_sys::fuzz_target!(|input: (&str, &str)| {
    let (text, pointer) = input;
    assert!(response::next_link(text).is_none_or(|link| text.contains(&format!("<{link}>"))));
    let _ = text.parse::<connect_api::HostPolicy>();
    if let Ok(json) = serde_json::from_str(text) {
        response::offset_at(json, pointer);
        response::to_value(json);
    }
});
