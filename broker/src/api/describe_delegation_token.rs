//! DescribeDelegationToken: tokens with their HMACs. The authorization rule filters the response.

use std::collections::HashSet;

use protocol::Str;
use protocol::messages::describe_delegation_token_response::{
    DescribedDelegationToken, DescribedDelegationTokenRenewer,
};
use protocol::messages::{DescribeDelegationTokenRequest, DescribeDelegationTokenResponse};
use security::Principal;
use security::token::{DelegationToken, TokenKey};

use super::delegation_tokens::{FIRST_WITH_REQUESTER, check_client, key};
use crate::authentication::Authenticator;
use crate::image_cell::ImageCell;
use crate::session::RequestContext;

pub(crate) async fn handle(
    images: &ImageCell,
    auth: &Authenticator,
    ctx: &RequestContext,
    request: DescribeDelegationTokenRequest,
    version: i16,
) -> DescribeDelegationTokenResponse {
    let client = &*ctx.identity;
    let key = match check_client(client).and_then(|()| key(auth)) {
        Ok(key) => key,
        Err(code) => {
            return DescribeDelegationTokenResponse { error_code: code.0, ..Default::default() };
        }
    };
    let owners: Option<HashSet<Principal>> = request.owners.map(|owners| {
        owners
            .iter()
            .map(|principal| Principal::new(&principal.principal_type, &principal.principal_name))
            .collect()
    });
    let is_requested = |token: &DelegationToken| {
        let mut principals = token.renewers.iter().chain([&token.owner, &token.requester]);
        owners.as_ref().is_none_or(|owners| principals.any(|principal| owners.contains(principal)))
    };
    let image = images.load();
    let tokens = image.tokens().iter().filter(|(_, token)| is_requested(token));
    let tokens = tokens.map(|(id, token)| described(key, id, token, version)).collect();
    DescribeDelegationTokenResponse { tokens, ..Default::default() }
}

fn described(
    key: &TokenKey,
    id: &str,
    token: &DelegationToken,
    version: i16,
) -> DescribedDelegationToken {
    let if_supported =
        |text: &str| Str::copy(if version >= FIRST_WITH_REQUESTER { text } else { "" });
    let renewer = |principal: &Principal| DescribedDelegationTokenRenewer {
        principal_type: Str::copy(principal.kind()),
        principal_name: Str::copy(principal.name()),
    };
    DescribedDelegationToken {
        principal_type: Str::copy(token.owner.kind()),
        principal_name: Str::copy(token.owner.name()),
        token_requester_principal_type: if_supported(token.requester.kind()),
        token_requester_principal_name: if_supported(token.requester.name()),
        issue_timestamp: token.issued_ms,
        expiry_timestamp: token.expires_ms,
        max_timestamp: token.max_ms,
        token_id: Str::copy(id),
        hmac: key.hmac(id).into(),
        renewers: token.renewers.iter().map(renewer).collect(),
    }
}
