use protocol::Message;
use protocol::messages::{MetadataRequest, MetadataResponse, ProduceResponse};

use super::*;

#[test]
fn field_positions_match_schemas() {
    for &key in ApiKey::ALL {
        let schemas = concat!(env!("CARGO_MANIFEST_DIR"), "/../common/protocol/schemas");
        let read = |dir| std::fs::read_to_string(format!("{schemas}/{dir}/{key}Response.json"));
        let schema = read("latest").or_else(|_| read(".")).unwrap_or_default();
        let lines = schema.lines().filter(|line| !line.trim_start().starts_with("//"));
        let schema: String = lines.flat_map(str::split_whitespace).collect();
        let fields = schema.split_once(r#""fields":["#).map_or("", |(_, fields)| fields);
        let found = fields.split_once(r#"{"name":"ThrottleTimeMs""#);
        match (field_position(key), found) {
            (FieldPosition::Absent, None) => {}
            (FieldPosition::Later(_), Some((before, _))) => assert!(!before.is_empty(), "{key:?}"),
            (FieldPosition::First(since), Some(("", after))) => {
                let (_, versions) = after.split_once(r#""versions":""#).unwrap();
                let stated: i16 = versions.split_once('+').unwrap().0.parse().unwrap();
                let oldest = *key.versions().start();
                assert_eq!(since.max(oldest), stated.max(oldest), "{key:?}");
            }
            _ => panic!("{key:?} has the field elsewhere"),
        }
    }
}

/// Writes 77 ms into an empty response of each version and decodes it.
fn written<R: Request>() -> impl Iterator<Item = (i16, R::Response)> {
    R::VERSIONS.map(|version| {
        let response = frame::encode_response(R::KEY, version, 5, &R::Response::default()).unwrap();
        let framed = frame::join(write(R::KEY, version, response, 77)).unwrap();
        (version, frame::decode_response::<R>(framed.slice(4..), version).unwrap().1)
    })
}

#[test]
fn writes_only_throttle_time() {
    for (_, response) in written::<ProduceRequest>() {
        assert_eq!(response, ProduceResponse { throttle_time_ms: 77, ..Default::default() });
    }
    for (version, response) in written::<MetadataRequest>() {
        let throttle_time_ms = if version >= 3 { 77 } else { 0 };
        assert_eq!(response, MetadataResponse { throttle_time_ms, ..Default::default() });
        let encoded = frame::encode_response(ApiKey::Metadata, version, 5, &response).unwrap();
        let read = read(ApiKey::Metadata, version, &encoded);
        assert_eq!(read, throttle_time_ms as u64, "{} {version}", MetadataResponse::NAME);
    }
}
