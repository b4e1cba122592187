//! A link that sends. Each message stays unsettled until the broker gives its outcome.

use std::collections::VecDeque;
use std::time::Duration;

use fe2o3_amqp::link::SendError;
use fe2o3_amqp::link::delivery::DeliveryFut;
use fe2o3_amqp::types::definitions::{
    AmqpError, Error, ErrorCondition, LinkError, SenderSettleMode,
};
use fe2o3_amqp::types::messaging::{Outcome, Target};
use fe2o3_amqp::types::primitives::Symbol;
use fe2o3_amqp::{Sendable, Sender};
use futures_util::future::BoxFuture;
use tokio::task::unconstrained;
use tokio::time::timeout;

use super::encode::encode;
use super::{Connection, unique_name};
use crate::broker::Broker;
use crate::error::JmsError;
use crate::link;
use crate::message::Outgoing;
use crate::socket::Connected;

/// The library can miss credit that arrives as it starts waiting, so the wait is retried.
const CREDIT_WAIT: Duration = Duration::from_secs(1);

pub(crate) struct Producer {
    connection: Connection,
    sender: Sender,
    /// With the link's name, it makes the ids of messages.
    sent: u64,
    outcomes: VecDeque<DeliveryFut<Result<Outcome, SendError>>>,
}

impl Producer {
    pub(crate) async fn open(broker: &Broker, connected: Connected) -> Result<Producer, JmsError> {
        let mut connection = Connection::open(broker, connected, None).await?;
        let destination = &connection.destination;
        let target = Target::builder()
            .address(destination.name.as_str())
            .capabilities(vec![Symbol::from(destination.kind.name())]);
        let attach = Sender::builder()
            .name(unique_name())
            .target(target.build())
            .sender_settle_mode(SenderSettleMode::Unsettled)
            .attach(&mut connection.session);
        let sender = Box::pin(attach).await.map_err(JmsError::context("open the destination"))?;
        Ok(Producer { connection, sender, sent: 0, outcomes: VecDeque::new() })
    }
}

/// A broker also rejects messages while it is full. Only some reasons are the message's own fault.
fn rejection(error: Option<Error>) -> JmsError {
    let Some(Error { condition, description, .. }) = error else {
        return JmsError::Retriable("the JMS broker rejects a message without a reason".to_owned());
    };
    let text = format!(
        "the JMS broker rejects a message: {} ({condition:?})",
        description.unwrap_or_default()
    );
    match condition {
        ErrorCondition::AmqpError(AmqpError::DecodeError | AmqpError::InvalidField)
        | ErrorCondition::LinkError(LinkError::MessageSizeExceeded) => JmsError::Message(text),
        _ => JmsError::Retriable(text),
    }
}

impl link::Producer for Producer {
    fn send(&mut self, message: Outgoing) -> BoxFuture<'_, Result<(), JmsError>> {
        Box::pin(async {
            self.sent += 1;
            let id = format!("ID:{}:{}", self.sender.name(), self.sent);
            let message = Sendable::from(encode(message, id, &self.connection.destination));
            let sent = loop {
                // With credit it queues all frames without yielding, so a call that is dropped has
                // sent nothing.
                let sending = unconstrained(self.sender.send_batchable_ref(&message));
                if let Ok(sent) = timeout(CREDIT_WAIT, sending).await {
                    break sent;
                }
            };
            let outcome = sent.map_err(|error| match error {
                SendError::MessageSizeExceeded(_) | SendError::MessageEncodeError => {
                    JmsError::Message(error.to_string())
                }
                _ => JmsError::context("send to the JMS broker")(error),
            })?;
            self.outcomes.push_back(outcome);
            Ok(())
        })
    }

    fn accepted(&mut self) -> BoxFuture<'_, Result<(), JmsError>> {
        Box::pin(async {
            let outcome = self.outcomes.pop_front();
            let outcome =
                outcome.ok_or_else(|| JmsError::Retriable("no message was sent".to_owned()))?;
            let outcome = tokio::select! {
                biased;
                outcome = outcome => outcome.map_err(JmsError::context("send to the JMS broker"))?,
                error = self.sender.on_detach() => return Err(JmsError::context("send to the JMS broker")(error)),
            };
            match outcome {
                Outcome::Accepted(_) => Ok(()),
                Outcome::Rejected(rejected) => Err(rejection(rejected.error)),
                _ => Err(JmsError::Retriable("the JMS broker has given a message back".to_owned())),
            }
        })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async { self.connection.close(self.sender.close()).await })
    }
}
