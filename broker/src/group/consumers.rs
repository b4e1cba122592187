//! What members of consumer groups ask of the coordinator.

use groups::ConsumerHeartbeat;
use groups::consumer::unserved_consumer;
use groups::coordinator::{Answer, Output};
use protocol::messages::ConsumerGroupHeartbeatResponse;
use protocol::messages::consumer_group_describe_response::DescribedGroup;
use protocol::{ErrorCode, Str};
use tokio::sync::oneshot;

use super::coordinator::GroupCoordinator;
use crate::config::list_items;

/// The configuration that can switch a protocol off for this broker.
const PROTOCOLS: &str = "group.coordinator.rebalance.protocols";

impl GroupCoordinator {
    /// Whether members may use the consumer protocol.
    pub(crate) fn serves_consumer_groups(&self) -> bool {
        self.serves("consumer", "group.version")
    }

    /// Whether members may use a protocol whose records only brokers with this feature can read.
    pub(super) fn serves(&self, protocol: &str, feature: &str) -> bool {
        let protocols = self.inner.configs.static_text(PROTOCOLS);
        let is_enabled = list_items(&protocols).any(|one| one.eq_ignore_ascii_case(protocol));
        is_enabled && self.inner.image().feature_level(feature) > 0
    }

    /// A member joins, leaves, or says that it lives. Answered when what it changes is committed. Where it has the group's
    /// expressions matched anew, they match only topics that are visible to it, as in Kafka.
    pub(crate) async fn consumer_heartbeat(
        &self,
        beat: ConsumerHeartbeat,
        is_visible: impl Fn(&str) -> bool + Clone + Send + 'static,
    ) -> ConsumerGroupHeartbeatResponse {
        let request = &beat.request;
        let expression = request.subscribed_topic_regex.as_ref().filter(|text| !text.is_empty());
        if let Some(expression) = expression
            && let Err(error) = self.inner.expressions.check(expression).await
        {
            return ConsumerGroupHeartbeatResponse {
                error_message: Some(error.to_string().into()),
                ..unserved_consumer(ErrorCode::INVALID_REGULAR_EXPRESSION)
            };
        }
        let (inner, (who, answer)) = (&self.inner, oneshot::channel());
        let asked = inner.with_coordinator(&request.group_id, |slot, coordinator| {
            let outputs = coordinator.consumer_heartbeat(&beat, who, inner.now());
            for output in &outputs {
                if let Output::Match(id, expressions) = output {
                    inner.find_matches(slot, id.clone(), expressions.clone(), is_visible.clone());
                }
            }
            inner.carry_out(slot, coordinator, outputs);
        });
        if let Err(error) = asked {
            return unserved_consumer(error);
        }
        match answer.await {
            Ok(Answer::Heartbeat(response)) => response,
            Ok(_) => unserved_consumer(ErrorCode::UNKNOWN_SERVER_ERROR),
            Err(_) => unserved_consumer(ErrorCode::NOT_COORDINATOR),
        }
    }

    /// Describes a consumer group, also that there is none.
    ///
    /// # Errors
    /// This broker cannot say.
    pub(crate) fn describe_consumers(&self, group_id: &Str) -> Result<DescribedGroup, ErrorCode> {
        self.inner
            .read_coordinator(group_id, |coordinator, _| coordinator.describe_consumers(group_id))
    }
}
