//! Broker registration with listener endpoints.

use super::{Command, Controller, Decision, Entropy, RegisterBroker, RegisterError};
use crate::image::Endpoint;

/// [`RegisterBroker`] and the broker's endpoints as one atomic change. A retry by the same process
/// only adds missing endpoints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegisterWithEndpoints {
    broker: RegisterBroker,
    endpoints: Vec<Endpoint>,
}

impl RegisterWithEndpoints {
    /// Creates the command. `endpoints` is the full list, including the one in `broker`.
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
