//! Delegation tokens. Authenticated users may access their tokens and, without an authorizer, all
//! others.

use protocol::messages::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeDelegationTokenRequest,
    DescribeDelegationTokenResponse,
};
use security::Principal;
use security::acl::{Operation, ResourceType};

use super::{Access, Verdict};
use crate::api::create_delegation_token::{owner, refused};
use crate::api::delegation_tokens::check_client;

/// Creating a token for another owner requires a permission on that user.
pub(crate) fn create(
    access: &Access<'_>,
    request: &mut CreateDelegationTokenRequest,
) -> Verdict<CreateDelegationTokenResponse> {
    let requester = &access.identity.principal;
    let owner = owner(request, requester);
    let right = check_client(access.identity).and_then(|()| {
        if owner != *requester {
            access.require(Operation::CreateTokens, ResourceType::User, owner.as_str())?;
        }
        access.log_change(format_args!("a token of {owner}"));
        Ok(())
    });
    Verdict::whole(right, |code| refused(code, &owner))
}

/// A client sees tokens that name it, or for which it has a permission on the token or its owner.
pub(crate) fn describe(
    _: &Access<'_>,
    _: &mut DescribeDelegationTokenRequest,
) -> Verdict<DescribeDelegationTokenResponse> {
    Verdict::amend(|access, response: &mut DescribeDelegationTokenResponse| {
        response.tokens.retain(|of| {
            let stored = access.image.tokens().get(&of.token_id);
            let owner = Principal::new(&of.principal_type, &of.principal_name);
            stored.is_some_and(|token| token.concerns(&access.identity.principal))
                || access.allows(Operation::Describe, ResourceType::DelegationToken, &of.token_id)
                || access.allows(Operation::DescribeTokens, ResourceType::User, owner.as_str())
        });
    })
}
