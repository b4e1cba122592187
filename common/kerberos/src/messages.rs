//! AP-REQ and AP-REP messages and their GSSAPI framing.

use crate::encoding::{
    APPLICATION, Value, fields, flags, integer, message, octets, tagged, text, time,
};
use crate::key::Usage;
use crate::{KerberosError, SECOND, Ticket};

/// Message types.
pub(crate) const TICKET: u8 = 1;
pub(crate) const AUTHENTICATOR: u8 = 2;
pub(crate) const ENC_TICKET_PART: u8 = 3;
pub(crate) const AP_REQ: u8 = 14;
pub(crate) const AP_REP: u8 = 15;
pub(crate) const ENC_AP_REP_PART: u8 = 27;

pub(crate) const VERSION: i64 = 5;
/// The option of an AP-REQ that asks for an AP-REP.
pub(crate) const MUTUAL_REQUIRED: u8 = 0x20;
/// Authenticator checksum type that carries the GSSAPI flags.
pub(crate) const GSS_CHECKSUM: i64 = 0x8003;
pub(crate) const GSS_MUTUAL: u8 = 2;
/// Offset of the flags in that checksum.
pub(crate) const GSS_FLAGS_AT: usize = 20;

/// The object identifier 1.2.840.113554.1.2.2.
const KERBEROS: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";
const MAX_TOKEN_BYTES: usize = 64 * 1024;

fn token_id(message_type: u8) -> [u8; 2] {
    if message_type == AP_REQ { [1, 0] } else { [2, 0] }
}

/// Wraps an AP-REQ or AP-REP in a token.
pub(crate) fn encode_token(message_type: u8, message: &[u8]) -> Vec<u8> {
    tagged(APPLICATION, &[KERBEROS, &token_id(message_type), message].concat())
}

/// Extracts the AP-REQ or AP-REP sequence from a token.
pub(crate) fn decode_token(message_type: u8, token: &[u8]) -> Result<Value<'_>, KerberosError> {
    if token.len() > MAX_TOKEN_BYTES {
        return Err(KerberosError::Malformed("the token is longer than 64 KiB"));
    }
    let content = Value::first(token)?.content(APPLICATION)?;
    let rest =
        content.strip_prefix(KERBEROS).and_then(|rest| rest.strip_prefix(&token_id(message_type)));
    let rest =
        rest.ok_or(KerberosError::Malformed("it is not the expected token of Kerberos 5"))?;
    Value::first(rest)?.message(message_type)
}

/// Builds an AP-REQ. `checksum` is a type and bytes, and `extra_fields` holds the authenticator
/// fields after the time.
pub(crate) fn request(
    ticket: &Ticket,
    (usage, options): (Usage, u8),
    checksum: (i64, &[u8]),
    extra_fields: &[(u8, Vec<u8>)],
    now: i64,
) -> Result<Vec<u8>, KerberosError> {
    let authenticator = [
        (0, integer(VERSION)),
        (1, text(&ticket.client.realm)),
        (2, ticket.client.encode()),
        (3, fields(&[(0, integer(checksum.0)), (1, octets(checksum.1))])),
        (4, integer(now % SECOND)),
        (5, time(now)?),
    ];
    let authenticator = message(AUTHENTICATOR, &[&authenticator, extra_fields].concat());
    let request = [
        (0, integer(VERSION)),
        (1, integer(AP_REQ.into())),
        (2, flags(options)),
        (3, ticket.encoded.clone()),
        (4, ticket.key.encrypt_data(usage, &authenticator)?),
    ];
    Ok(message(AP_REQ, &request))
}

/// Combines the seconds and microseconds fields.
pub(crate) fn exact_time(seconds: Value<'_>, micros: Value<'_>) -> Result<i64, KerberosError> {
    match micros.integer()? {
        micros @ 0..SECOND => Ok(seconds.time()? + micros),
        _ => Err(KerberosError::Malformed("a time has too many microseconds")),
    }
}
