//! What must hold for any bytes. The tests beside this file and the target in `fuzz` call the same function.

use serde_json::Value;

use crate::json_text::{NoObject, Splitter, compact, with_least_escapes};

/// The objects of a stream that arrives in pieces of this length.
pub(crate) fn split(stream: &[u8], piece: usize) -> Result<Vec<Vec<u8>>, NoObject> {
    let (mut splitter, mut buffer, mut found) = (Splitter::default(), Vec::new(), Vec::new());
    for piece in stream.chunks(piece) {
        buffer.extend(piece);
        while let Some(length) = splitter.first(&buffer)? {
            found.push(buffer.drain(..length).collect());
        }
    }
    Ok(found)
}

/// It does not count where a stream is cut, and rewritten JSON has the same value.
pub(crate) fn any_bytes(bytes: &[u8]) {
    assert_eq!(split(bytes, bytes.len() % 7 + 1), split(bytes, usize::MAX));
    let text = String::from_utf8_lossy(bytes);
    let rewritten = with_least_escapes(compact(&text));
    if let Ok(value) = serde_json::from_str::<Value>(&text) {
        assert_eq!(serde_json::from_str(&rewritten).ok(), Some(value));
    }
}
