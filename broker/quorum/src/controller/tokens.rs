use protocol::ErrorCode;
use security::Principal;
use security::token::DelegationToken;

use super::{Command, Controller, Decision, Entropy};
use crate::table::Table;

/// Any authenticated user can create tokens, so bound what one principal adds to the image.
const MAX_TOKENS_PER_REQUESTER: usize = 10_000;
const MAX_BYTES_OF_NAMES: usize = 4096;
/// Maximum tokens removed per log frame.
const MAX_REMOVALS: usize = 1000;

/// Adds a delegation token and returns its id.
#[derive(Debug, Clone)]
pub struct CreateToken(pub DelegationToken);

impl Command for CreateToken {
    type Answer = Result<String, ErrorCode>;

    fn decide(
        self,
        controller: &mut Controller,
        entropy: &mut dyn Entropy,
    ) -> Decision<Self::Answer> {
        let Self(token) = self;
        let names = token.renewers.iter().chain([&token.owner]).map(|name| name.as_str().len());
        let tokens = controller.image.tokens();
        let held = tokens.iter().filter(|(_, other)| other.requester == token.requester).count();
        if names.sum::<usize>() > MAX_BYTES_OF_NAMES || held >= MAX_TOKENS_PER_REQUESTER {
            return Decision::rejection(Err(ErrorCode::POLICY_VIOLATION));
        }
        let id = entropy.uuid().to_string();
        if tokens.get(&id).is_some() {
            return Decision::rejection(Err(ErrorCode::UNKNOWN_SERVER_ERROR));
        }
        Decision { records: vec![Table::Tokens.set(id.clone(), &token)], answer: Ok(id) }
    }
}

/// Renews or expires a token and returns its expiry time.
#[derive(Debug, Clone)]
pub struct ChangeToken {
    /// The token.
    pub id: String,
    /// The requester.
    pub principal: Principal,
    /// The new lifetime from now. A negative value removes the token.
    pub period_ms: i64,
    /// Unix time in milliseconds.
    pub now_ms: i64,
}

impl Command for ChangeToken {
    type Answer = Result<i64, ErrorCode>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let Some(token) = controller.image.tokens().get(&self.id) else {
            return Decision::rejection(Err(ErrorCode::DELEGATION_TOKEN_NOT_FOUND));
        };
        if !token.may_be_changed_by(&self.principal) {
            return Decision::rejection(Err(ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH));
        }
        if self.period_ms < 0 {
            return Decision {
                records: vec![Table::Tokens.remove(self.id)],
                answer: Ok(self.now_ms),
            };
        }
        if token.has_expired(self.now_ms) {
            return Decision::rejection(Err(ErrorCode::DELEGATION_TOKEN_EXPIRED));
        }
        let token = token.clone().lasting(self.now_ms, self.period_ms);
        Decision { records: vec![Table::Tokens.set(self.id, &token)], answer: Ok(token.expires_ms) }
    }
}

/// Removes a batch of expired tokens and returns the count.
#[derive(Debug, Clone, Copy)]
pub struct RemoveExpiredTokens {
    /// Unix time in milliseconds.
    pub now_ms: i64,
}

impl Command for RemoveExpiredTokens {
    type Answer = usize;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<usize> {
        let tokens = controller.image.tokens().iter();
        let expired = tokens.filter(|(_, token)| token.has_expired(self.now_ms)).take(MAX_REMOVALS);
        let records: Vec<_> = expired.map(|(id, _)| Table::Tokens.remove(id.to_owned())).collect();
        Decision { answer: records.len(), records }
    }
}
