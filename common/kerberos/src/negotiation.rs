//! [`Negotiation`]: the broker's last two steps (RFC 4752, 3.2). It offers no security layer, and the client agrees.

use security::sasl::{Continuation, Proved, Refusal, ServerExchange, Step};

use crate::KerberosError;
use crate::wrap::{NO_SECURITY_LAYER, WrapContext};

#[derive(Debug)]
pub(crate) struct Negotiation {
    identity: Proved,
    wrap_context: WrapContext,
    has_offered: bool,
}

impl Negotiation {
    pub(crate) fn new(identity: Proved, wrap_context: WrapContext) -> Self {
        Self { identity, wrap_context, has_offered: false }
    }

    fn offer(&self, message: &[u8]) -> Result<Vec<u8>, KerberosError> {
        if !message.is_empty() {
            return Err(KerberosError::Malformed("the answer to the broker's token is not empty"));
        }
        self.wrap_context.wrap(&NO_SECURITY_LAYER)
    }

    /// Checks the client's security layer choice. As in Kafka, the authorization id is ignored:
    /// clients send various names, and the ticket determines the user.
    fn check_choice(&self, message: &[u8]) -> Result<(), KerberosError> {
        match self.wrap_context.unwrap(message)?.first_chunk::<4>() {
            Some([layer, ..]) if *layer == NO_SECURITY_LAYER[0] => Ok(()),
            _ => Err(KerberosError::Protection),
        }
    }
}

impl Continuation for Negotiation {
    fn step(mut self: Box<Self>, message: &[u8]) -> Result<Step, Refusal> {
        let reject = |error| Refusal::new(self.identity.principal.name(), error);
        if self.has_offered {
            self.check_choice(message).map_err(reject)?;
            return Ok(Step::Complete(self.identity, Vec::new()));
        }
        let offer = self.offer(message).map_err(reject)?;
        self.has_offered = true;
        Ok(Step::Continue(ServerExchange::continued(self), offer))
    }
}
