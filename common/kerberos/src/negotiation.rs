//! [`Negotiation`]: the broker's last two steps (RFC 4752, 3.2). It offers no security layer, and the client agrees.

use security::sasl::{Continuation, Proved, Refusal, ServerExchange, Step};

use crate::KerberosError;
use crate::wrap::{NO_LAYER, Wrapping};

#[derive(Debug)]
pub(crate) struct Negotiation {
    proved: Proved,
    wrapping: Wrapping,
    has_offered: bool,
}

impl Negotiation {
    pub(crate) fn new(proved: Proved, wrapping: Wrapping) -> Self {
        Self { proved, wrapping, has_offered: false }
    }

    fn offer(&self, message: &[u8]) -> Result<Vec<u8>, KerberosError> {
        if !message.is_empty() {
            return Err(KerberosError::Malformed("the answer to the broker's token is not empty"));
        }
        self.wrapping.wrap(&NO_LAYER)
    }

    /// Checks the client's security layer choice. As in Kafka, the authorization id is ignored:
    /// clients send various names, and the ticket determines the user.
    fn check_choice(&self, message: &[u8]) -> Result<(), KerberosError> {
        match self.wrapping.unwrap(message)?.first_chunk::<4>() {
            Some([layer, ..]) if *layer == NO_LAYER[0] => Ok(()),
            _ => Err(KerberosError::Protection),
        }
    }
}

impl Continuation for Negotiation {
    fn step(mut self: Box<Self>, message: &[u8]) -> Result<Step, Refusal> {
        let refusal = |error| Refusal::new(self.proved.principal.name(), error);
        if self.has_offered {
            self.check_choice(message).map_err(refusal)?;
            return Ok(Step::Complete(self.proved, Vec::new()));
        }
        let offer = self.offer(message).map_err(refusal)?;
        self.has_offered = true;
        Ok(Step::Continue(ServerExchange::continued(self), offer))
    }
}
