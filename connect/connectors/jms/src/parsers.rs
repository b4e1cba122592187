//! The entry point shared by the parsers' property test and fuzz target.

use bytes::{Bytes, BytesMut};
use tokio_util::codec::Decoder;

use crate::url::Url;
use crate::{amqp, stomp};

/// Reads the bytes as an AMQP message, as frames of AMQP and of STOMP, and as a URL. Returns how
/// many things they were.
pub fn parse(bytes: &[u8]) -> usize {
    let messages =
        decode_all(amqp::Frames::default(), bytes).filter_map(|frame| frame.message?.1.ok());
    let messages = messages.chain([Bytes::copy_from_slice(bytes)]);
    messages.filter(|message| amqp::message(message).is_ok()).count()
        + decode_all(stomp::Codec::default(), bytes).count()
        + usize::from(Url::parse(&String::from_utf8_lossy(bytes)).is_ok())
}

fn decode_all<D: Decoder>(mut decoder: D, bytes: &[u8]) -> impl Iterator<Item = D::Item> {
    let mut buffer = BytesMut::from(bytes);
    std::iter::from_fn(move || decoder.decode(&mut buffer).ok()?)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::{Index, select};

    const SAMPLES: &[&[u8]] = &[
        b"\0\x53\x73\xc0\x05\x02\x53\x01\xa0\0\0\x53\x77\xc1\x0c\x02\xa1\x01a\xe0\x06\x02\xc0\x01\0\x01\0",
        b"\0\0\0\x13\x02\0\0\0\0\x53\x14\xc0\x02\x01\x43\0\x53\x77\x40",
        b"MESSAGE\nack:a\\cb\ncontent-length:2\n\nhi\0",
        b"failover:(amqp://[::1]:5,amqp://b?vhost=%2F)?a=b",
    ];

    proptest! {
        #![proptest_config(proptest::test_runner::Config { cases: 4000, ..crate::seeded() })]

        #[test]
        fn corrupt_input_never_panics(
            sample in select(SAMPLES),
            changes in prop::collection::vec(any::<(Index, u8)>(), 1..4),
        ) {
            prop_assert_eq!(super::parse(sample), 1);
            let mut bytes = sample.to_vec();
            for (at, byte) in changes {
                *at.get_mut(&mut bytes) = byte;
            }
            super::parse(&bytes);
        }
    }
}
