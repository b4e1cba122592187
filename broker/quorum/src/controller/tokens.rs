use protocol::ErrorCode;
use security::Principal;
use security::token::DelegationToken;

use super::{Command, Controller, Decision, Entropy};
use crate::table::Table;

/// Whoever can log in can ask for tokens: these bound what one principal adds to the image.
const MAX_TOKENS_PER_REQUESTER: usize = 10_000;
const MAX_BYTES_OF_NAMES: usize = 4096;
/// The most tokens that one frame of the log removes.
const MAX_REMOVALS: usize = 1000;

/// Adds a delegation token. The answer is its id.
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
            return Decision::refusal(Err(ErrorCode::POLICY_VIOLATION));
        }
        let id = entropy.uuid().to_string();
        if tokens.get(&id).is_some() {
            return Decision::refusal(Err(ErrorCode::UNKNOWN_SERVER_ERROR));
        }
        Decision { records: vec![Table::Tokens.set(id.clone(), &token)], answer: Ok(id) }
    }
}

/// Renews a token or ends it. The answer is when it expires.
#[derive(Debug, Clone)]
pub struct ChangeToken {
    /// The token.
    pub id: String,
    /// Who asks.
    pub principal: Principal,
    /// How long it is to last from now on; with a negative period it is removed.
    pub period_ms: i64,
    /// Milliseconds since 1970.
    pub now_ms: i64,
}

impl Command for ChangeToken {
    type Answer = Result<i64, ErrorCode>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let Some(token) = controller.image.tokens().get(&self.id) else {
            return Decision::refusal(Err(ErrorCode::DELEGATION_TOKEN_NOT_FOUND));
        };
        if !token.may_be_changed_by(&self.principal) {
            return Decision::refusal(Err(ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH));
        }
        if self.period_ms < 0 {
            return Decision {
                records: vec![Table::Tokens.remove(self.id)],
                answer: Ok(self.now_ms),
            };
        }
        if token.has_expired(self.now_ms) {
            return Decision::refusal(Err(ErrorCode::DELEGATION_TOKEN_EXPIRED));
        }
        let token = token.clone().lasting(self.now_ms, self.period_ms);
        Decision { records: vec![Table::Tokens.set(self.id, &token)], answer: Ok(token.expires_ms) }
    }
}

/// Removes some of the tokens that have expired. The answer is how many.
#[derive(Debug, Clone, Copy)]
pub struct RemoveExpiredTokens {
    /// Milliseconds since 1970.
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
