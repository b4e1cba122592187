//! [`WrapContext`]: the signed messages of RFC 4121, 4.2.6.2, by which SASL's two sides agree to protect nothing further.

use crate::KerberosError;
use crate::key::{Key, Usage, verify_checksum};

/// The "no security layer" bit and a zero buffer size.
pub(crate) const NO_SECURITY_LAYER: [u8; 4] = [1, 0, 0, 0];

const SENT_BY_ACCEPTOR: u8 = 1;
const SEALED: u8 = 2;
const ACCEPTOR_SUBKEY: u8 = 4;
const CHECKSUM_BYTES: u8 = 12;

/// One side of an established context. It sends one message.
#[derive(Debug)]
pub(crate) struct WrapContext {
    pub(crate) key: Key,
    pub(crate) is_acceptor: bool,
    pub(crate) has_acceptor_subkey: bool,
    /// Sequence number of this side's message.
    pub(crate) sequence: u32,
}

impl WrapContext {
    pub(crate) fn wrap(&self, payload: &[u8]) -> Result<Vec<u8>, KerberosError> {
        let subkey = if self.has_acceptor_subkey { ACCEPTOR_SUBKEY } else { 0 };
        let mut header = [5, 4, u8::from(self.is_acceptor) | subkey, 0xff, 0, 0, 0, 0].to_vec();
        header.extend(u64::from(self.sequence).to_be_bytes());
        let checksum = self.key.checksum(usage(self.is_acceptor), &[payload, &header].concat())?;
        header[5] = CHECKSUM_BYTES;
        Ok([&header, payload, &checksum].concat())
    }

    /// Verifies the peer's message and returns its payload.
    pub(crate) fn unwrap(&self, token: &[u8]) -> Result<Vec<u8>, KerberosError> {
        const MALFORMED: KerberosError =
            KerberosError::Malformed("it is not the expected wrap token");
        let (header, body) = token.split_first_chunk::<16>().ok_or(MALFORMED)?;
        let [5, 4, flags, 0xff, 0, CHECKSUM_BYTES, high, low, ..] = *header else {
            return Err(MALFORMED);
        };
        let length = body.len().checked_sub(CHECKSUM_BYTES.into()).ok_or(MALFORMED)?;
        if flags & (SENT_BY_ACCEPTOR | SEALED) != u8::from(!self.is_acceptor) {
            return Err(MALFORMED);
        }
        // Windows moves the checksum to the front.
        let mut payload = body.to_vec();
        payload.rotate_left(usize::from(u16::from_be_bytes([high, low])) % body.len());
        let checksum = payload.split_off(length);
        let signed = [&payload, &header[..4], &[0; 4], &header[8..]].concat();
        verify_checksum(&self.key.checksum(usage(!self.is_acceptor), &signed)?, &checksum)?;
        Ok(payload)
    }
}

fn usage(by_acceptor: bool) -> Usage {
    if by_acceptor { Usage::AcceptorWrap } else { Usage::InitiatorWrap }
}
