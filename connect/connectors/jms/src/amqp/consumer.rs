//! A link that receives. The broker gets credit for as many messages as may be pending.

use std::collections::VecDeque;

use fe2o3_amqp::Receiver;
use fe2o3_amqp::link::CreditMode;
use fe2o3_amqp::link::delivery::DeliveryInfo;
use fe2o3_amqp::types::definitions::SenderSettleMode;
use fe2o3_amqp::types::messaging::{
    Outcome, Released, Source, TerminusDurability, TerminusExpiryPolicy,
};
use fe2o3_amqp::types::primitives::{Symbol, Value};
use futures_util::future::BoxFuture;
use serde_amqp::described::Described;
use serde_amqp::descriptor::Descriptor;

use super::{Connection, unique_name};
use crate::broker::Broker;
use crate::error::JmsError;
use crate::link::{self, Subscription};
use crate::message::{Destination, Incoming};
use crate::socket::Connected;

/// The code of `apache.org:selector-filter:string`.
const SELECTOR_FILTER: u64 = 0x0000_468C_0000_0004;

pub(crate) struct Consumer {
    /// Before the receiver, so that it is dropped first.
    connection: Connection,
    receiver: Receiver,
    pending: VecDeque<DeliveryInfo>,
    max_pending: u32,
}

impl Consumer {
    pub(crate) async fn open(
        broker: &Broker,
        connected: Connected,
        subscription: &Subscription,
    ) -> Result<Consumer, JmsError> {
        let mut connection =
            Connection::open(broker, connected, subscription.client_id.as_deref()).await?;
        if subscription.is_shared && !connection.has_shared_subscriptions {
            return Err(JmsError::Retriable(
                "the JMS broker does not offer shared subscriptions; remove \
                 jms.subscription.shared, or read a queue"
                    .to_owned(),
            ));
        }
        let attach = Receiver::builder()
            .name(link_name(subscription))
            .source(source(&connection.destination, subscription))
            .sender_settle_mode(SenderSettleMode::Unsettled)
            .credit_mode(CreditMode::Manual)
            .attach(&mut connection.session);
        let receiver = Box::pin(attach).await.map_err(JmsError::context("subscribe"))?;
        let max_pending = subscription.max_pending;
        let mut consumer = Consumer { connection, receiver, pending: VecDeque::new(), max_pending };
        consumer.grant_credit().await?;
        Ok(consumer)
    }

    async fn grant_credit(&mut self) -> Result<(), JmsError> {
        let credit = self.max_pending.saturating_sub(self.pending.len() as u32);
        self.receiver.set_credit(credit).await.map_err(JmsError::context("ask for messages"))
    }
}

/// The broker finds a subscription by the part before `|`.
fn link_name(subscription: &Subscription) -> String {
    let Some(name) = &subscription.name else { return unique_name() };
    let suffix = match (subscription.is_shared, subscription.is_durable, &subscription.client_id) {
        (false, ..) | (true, true, Some(_)) => "",
        (true, true, None) => "|global",
        (true, false, Some(_)) => "|volatile1",
        (true, false, None) => "|global-volatile1",
    };
    format!("{name}{suffix}")
}

fn source(destination: &Destination, subscription: &Subscription) -> Source {
    let mut capabilities = vec![Symbol::from(destination.kind.name())];
    if subscription.is_shared {
        capabilities.push("shared".into());
        capabilities.extend(subscription.client_id.is_none().then(|| "global".into()));
    }
    let mut source = Source::builder()
        .address(destination.name.as_str())
        .capabilities(capabilities)
        .default_outcome(Outcome::Released(Released {}))
        .expiry_policy(TerminusExpiryPolicy::LinkDetach);
    if subscription.is_durable {
        source = source
            .durable(TerminusDurability::UnsettledState)
            .expiry_policy(TerminusExpiryPolicy::Never);
    }
    if let Some(selector) = &subscription.selector {
        let filter = Described {
            descriptor: Descriptor::Code(SELECTOR_FILTER),
            value: Value::String(selector.clone()),
        };
        source = source.add_to_filter("jms-selector", filter);
    }
    source.build()
}

impl link::Consumer for Consumer {
    fn receive(&mut self) -> BoxFuture<'_, Result<Incoming, JmsError>> {
        Box::pin(async {
            let delivery = self.receiver.recv::<u64>().await;
            let delivery = delivery.map_err(JmsError::context("receive from the JMS broker"))?;
            let next = self.connection.messages.try_recv().ok();
            let (_, message) =
                next.filter(|(number, _)| number == delivery.body()).ok_or_else(|| {
                    JmsError::Retriable(
                        "the JMS broker has resumed a delivery that never began".to_owned(),
                    )
                })?;
            let message = message?;
            self.pending.push_back(delivery.into_parts().0);
            Ok(message)
        })
    }

    fn acknowledge(&mut self, count: usize) -> BoxFuture<'_, Result<(), JmsError>> {
        Box::pin(async move {
            let deliveries: Vec<_> = self.pending.drain(..count.min(self.pending.len())).collect();
            self.receiver
                .accept_all(deliveries)
                .await
                .map_err(JmsError::context("acknowledge messages"))?;
            self.grant_credit().await
        })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async { self.connection.close(self.receiver.detach()).await })
    }
}
