//! The client of a forwarded request, as an Envelope carries it (KIP-590).

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use bytes::Bytes;
use protocol::messages::{DefaultPrincipalData, EnvelopeRequest};
use protocol::{Decoder, EncodeError, Encoder, ErrorCode, Message, Str};
use security::Principal;

use crate::session::{AuthMethod, Identity};

/// The version of [`DefaultPrincipalData`], which is written before it.
const PRINCIPAL_VERSION: i16 = 0;

/// A client's frame with its principal and address.
pub(super) fn wrap(client: &Identity, request_data: Bytes) -> Result<EnvelopeRequest, EncodeError> {
    let principal = DefaultPrincipalData {
        type_: Str::copy(client.principal.kind()),
        name: Str::copy(client.principal.name()),
        token_authenticated: client.auth_method == AuthMethod::DelegationToken,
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
pub(crate) fn client_identity(
    envelope: &EnvelopeRequest,
    sender: &Identity,
) -> Result<Identity, ErrorCode> {
    let octets = &*envelope.client_host_address;
    let address = <[u8; 4]>::try_from(octets)
        .map(IpAddr::from)
        .or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from))
        .map_err(|_| ErrorCode::INVALID_REQUEST)?;
    let (principal, auth_method) = match &envelope.request_principal {
        // Brokers of the first release send none.
        None => (Principal::anonymous(), AuthMethod::Anonymous),
        Some(bytes) => read_principal(bytes).ok_or(ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE)?,
    };
    let peer = SocketAddr::from((address, 0));
    Ok(Identity { peer, principal, auth_method, pause: Arc::default(), ..sender.clone() })
}

fn read_principal(bytes: &Bytes) -> Option<(Principal, AuthMethod)> {
    let mut decoder = Decoder::new(bytes.clone());
    let version = decoder.i16().ok()?;
    let data = DefaultPrincipalData::decode(&mut decoder, version).ok()?;
    let principal = Principal::new(&data.type_, &data.name);
    let auth_method = if data.token_authenticated {
        AuthMethod::DelegationToken
    } else if principal == Principal::anonymous() {
        AuthMethod::Anonymous
    } else {
        AuthMethod::Credentials
    };
    Some((principal, auth_method))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forwards_client_identity_but_never_as_local_node() {
        let node = Identity::internal("127.0.0.1:0".parse().unwrap());
        for (principal, auth_method, peer) in [
            (Principal::user("a:b"), AuthMethod::Credentials, "10.0.0.1:0"),
            (Principal::user("a"), AuthMethod::DelegationToken, "[::2]:0"),
            (Principal::anonymous(), AuthMethod::Anonymous, "10.0.0.2:0"),
        ] {
            let sent =
                Identity { principal, auth_method, peer: peer.parse().unwrap(), ..node.clone() };
            let mut envelope = wrap(&sent, Bytes::new()).unwrap();
            let got = client_identity(&envelope, &node).unwrap();
            assert_eq!(
                (got.principal, got.auth_method, got.peer),
                (sent.principal, auth_method, sent.peer)
            );
            envelope.request_principal = None;
            let got = client_identity(&envelope, &node).unwrap();
            assert_eq!(
                (got.principal, got.auth_method),
                (Principal::anonymous(), AuthMethod::Anonymous)
            );
            envelope.request_principal = Some(Bytes::from_static(&[0, 9, 1, 1, 0, 0]));
            let error = client_identity(&envelope, &node).unwrap_err();
            assert_eq!(error, ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE);
        }
    }
}
