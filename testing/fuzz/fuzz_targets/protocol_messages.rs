//! Decodes arbitrary bytes as any message version. Decoding must not panic or allocate without
//! bound, and decoded messages must round-trip.
#![no_main]

use bytes::Bytes;
use libfuzzer_sys::fuzz_target;
use protocol::{Decoder, Encoder, Message};

fn round_trip<M: Message>(version: i16, bytes: Bytes) {
    let Ok(message) = M::decode(&mut Decoder::new(bytes), version) else { return };
    let mut e = Encoder::new();
    if message.encode(&mut e, version).is_ok() {
        // Not compared as values: a float may be NaN.
        let again = M::decode(&mut Decoder::new(e.finish_bytes().unwrap()), version);
        assert!(again.is_ok(), "{message:?} v{version}");
    }
}

macro_rules! targets {
    ($($name:ident $(::$latest:ident)?)*) => {
        const TARGETS: &[fn(i16, Bytes)] = &[$(round_trip::<protocol::messages::$name$(::$latest)?>),*];
    };
}

protocol::with_every_message!(targets);

fuzz_target!(|data: &[u8]| {
    let [which, version, rest @ ..] = data else { return };
    // One byte cannot select all messages.
    let index = u16::from_le_bytes([*which, version >> 7]);
    let target = TARGETS[usize::from(index) % TARGETS.len()];
    target(i16::from(*version) % 20, Bytes::copy_from_slice(rest));
});
