//! A buffered update and its encoding.

use crate::ProcessError;
use crate::operators::parts;
use crate::record::Headers;
use bytes::{Buf, BufMut, Bytes, BytesMut};

/// Kafka's fixed overhead per key: buffer time, timestamp, offset and partition.
const FIXED_BYTES: usize = 28;

#[derive(Debug, PartialEq)]
pub(super) struct Held {
    /// Size charged against the byte limit.
    pub bytes: i64,
    /// The old value of the key's first buffered update.
    pub prior: Option<Bytes>,
    pub old: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Headers,
}

impl Held {
    /// Sets [`Held::bytes`] to Kafka's estimate, so that a buffer is full at the same record.
    pub(super) fn measured(self, key: &[u8], topic: &str) -> Held {
        let length = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
        let old = if self.old == self.prior { 0 } else { length(&self.old) };
        let values = length(&self.prior) + old + length(&self.value);
        let headers: usize =
            self.headers.iter().map(|(name, value)| name.len() + length(value)).sum();
        let bytes = FIXED_BYTES + key.len() + topic.len() + values + headers;
        Held { bytes: i64::try_from(bytes).unwrap_or(i64::MAX), ..self }
    }

    /// Encodes `bytes`, then the three values and each header's name and value, length-prefixed (-1
    /// for null).
    pub(super) fn encode(&self) -> Bytes {
        let mut out = BytesMut::new();
        out.put_i64(self.bytes);
        let values = [&self.prior, &self.old, &self.value].map(Option::as_deref);
        parts::write(&mut out, &values, &self.headers);
        out.freeze()
    }

    pub(super) fn decode(mut input: Bytes) -> Result<Held, ProcessError> {
        let bytes = input.try_get_i64().map_err(|_| malformed())?;
        let ([prior, old, value], headers) = parts::read(input).ok_or_else(malformed)?;
        Ok(Held { bytes, prior, old, value, headers })
    }
}

fn malformed() -> ProcessError {
    ProcessError::Record(
        "the buffer has a row that suppress has not written: give the step another name".to_owned(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::Str;

    #[test]
    fn update_round_trips_and_decoding_never_panics() {
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..200 {
            let mut part = || rng.bool().then(|| Bytes::from(vec![rng.u8(..); rng.usize(..4)]));
            let headers = [(Str::copy("a"), part()), (Str::copy(""), part())].into();
            let held = Held { bytes: 0, prior: part(), old: part(), value: part(), headers }
                .measured(b"k", "in");
            assert_eq!(Held::decode(held.encode()).unwrap(), held);
            let mut broken = held.encode().to_vec();
            let at = rng.usize(..broken.len());
            broken[at] = rng.u8(..);
            broken.truncate(rng.usize(at..=broken.len()));
            if let Ok(read) = Held::decode(broken.into()) {
                assert_eq!(Held::decode(read.encode()).unwrap(), read);
            }
        }
    }
}
