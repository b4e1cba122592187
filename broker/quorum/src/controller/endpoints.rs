//! A broker registers together with its listeners.

use super::{Command, Controller, Decision, Entropy, RegisterBroker, RegisterError};
use crate::image::Endpoint;

/// [`RegisterBroker`], and the broker's endpoints in the same decision. Sent again by the same process, it only adds the endpoints if they
/// are missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegisterWithEndpoints {
    broker: RegisterBroker,
    endpoints: Vec<Endpoint>,
}

impl RegisterWithEndpoints {
    /// `endpoints` are all of the broker's, the one in `broker` among them.
    pub fn new(broker: RegisterBroker, endpoints: Vec<Endpoint>) -> Self {
        Self { broker, endpoints }
    }
}

impl Command for RegisterWithEndpoints {
    /// The broker's epoch.
    type Answer = Result<i64, RegisterError>;

    fn decide(
        self,
        controller: &mut Controller,
        entropy: &mut dyn Entropy,
    ) -> Decision<Self::Answer> {
        let broker_id = self.broker.broker_id;
        let mut decision = self.broker.decide(controller, entropy);
        if let Ok(epoch) = decision.answer {
            let change = controller.image.endpoints().change(broker_id, epoch, &self.endpoints);
            decision.records.extend(change);
        }
        decision
    }
}
