//! The client of a forwarded request, as an Envelope carries it (KIP-590).

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use bytes::Bytes;
use protocol::messages::{DefaultPrincipalData, EnvelopeRequest};
use protocol::{Decoder, EncodeError, Encoder, ErrorCode, Message, Str};
use security::Principal;

use crate::session::{Identity, Proof};

/// The version of [`DefaultPrincipalData`], which is written before it.
const PRINCIPAL_VERSION: i16 = 0;

/// A client's frame with its principal and address.
pub(super) fn wrap(client: &Identity, request_data: Bytes) -> Result<EnvelopeRequest, EncodeError> {
    let principal = DefaultPrincipalData {
        type_: Str::copy(client.principal.kind()),
        name: Str::copy(client.principal.name()),
        token_authenticated: client.proof == Proof::DelegationToken,
    };
    let mut encoder = Encoder::new();
    encoder.i16(PRINCIPAL_VERSION);
    principal.encode(&mut encoder, PRINCIPAL_VERSION)?;
    let client_host_address = match client.peer.ip() {
        IpAddr::V4(ip) => Bytes::copy_from_slice(&ip.octets()),
        IpAddr::V6(ip) => Bytes::copy_from_slice(&ip.octets()),
    };
    Ok(EnvelopeRequest {
        request_data,
        request_principal: Some(encoder.finish_bytes()?),
        client_host_address,
    })
}

/// Returns the client identity in an envelope from `sender`. It is never treated as this node, and
/// never throttles the sender's connection.
pub(crate) fn client_of(
    envelope: &EnvelopeRequest,
    sender: &Identity,
) -> Result<Identity, ErrorCode> {
    let octets = &*envelope.client_host_address;
    let address = <[u8; 4]>::try_from(octets)
        .map(IpAddr::from)
        .or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from))
        .map_err(|_| ErrorCode::INVALID_REQUEST)?;
    let (principal, proof) = match &envelope.request_principal {
        // Brokers of the first release send none.
        None => (Principal::anonymous(), Proof::Nothing),
        Some(bytes) => read_principal(bytes).ok_or(ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE)?,
    };
    let peer = SocketAddr::from((address, 0));
    Ok(Identity { peer, principal, proof, pause: Arc::default(), ..sender.clone() })
}

fn read_principal(bytes: &Bytes) -> Option<(Principal, Proof)> {
    let mut decoder = Decoder::new(bytes.clone());
    let version = decoder.i16().ok()?;
    let data = DefaultPrincipalData::decode(&mut decoder, version).ok()?;
    let principal = Principal::new(&data.type_, &data.name);
    let proof = if data.token_authenticated {
        Proof::DelegationToken
    } else if principal == Principal::anonymous() {
        Proof::Nothing
    } else {
        Proof::Credentials
    };
    Some((principal, proof))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forwards_client_identity_but_never_as_local_node() {
        let node = Identity::this_node("127.0.0.1:0".parse().unwrap());
        for (principal, proof, peer) in [
            (Principal::user("a:b"), Proof::Credentials, "10.0.0.1:0"),
            (Principal::user("a"), Proof::DelegationToken, "[::2]:0"),
            (Principal::anonymous(), Proof::Nothing, "10.0.0.2:0"),
        ] {
            let sent = Identity { principal, proof, peer: peer.parse().unwrap(), ..node.clone() };
            let mut envelope = wrap(&sent, Bytes::new()).unwrap();
            let got = client_of(&envelope, &node).unwrap();
            assert_eq!((got.principal, got.proof, got.peer), (sent.principal, proof, sent.peer));
            envelope.request_principal = None;
            let got = client_of(&envelope, &node).unwrap();
            assert_eq!((got.principal, got.proof), (Principal::anonymous(), Proof::Nothing));
            envelope.request_principal = Some(Bytes::from_static(&[0, 9, 1, 1, 0, 0]));
            let error = client_of(&envelope, &node).unwrap_err();
            assert_eq!(error, ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE);
        }
    }
}
