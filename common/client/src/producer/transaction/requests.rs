//! Requests to the transaction coordinator.

use protocol::ErrorCode;
use protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use protocol::messages::{AddPartitionsToTxnRequest, EndTxnRequest, InitProducerIdRequest};

use super::ask::{Question, abortable};
use super::error::TransactionError;
use super::machine::{Protocol, ToEnd};
use super::verdict::Call;
use super::{Context, Shared};
use crate::TopicPartition;
use crate::producer::identity::Identity;

/// Highest version of AddPartitionsToTxn that is for producers; later ones are for brokers.
const ADD_PARTITIONS_BY_PRODUCER: i16 = 3;
/// Highest version of EndTxn that does not raise the producer's epoch.
const END_WITHOUT_NEW_EPOCH: i16 = 4;

impl Context {
    /// Requests a producer id or an epoch bump.
    pub(super) async fn obtain_identity(
        &self,
        shared: &Shared,
        method: &'static str,
        earlier: Option<Identity>,
    ) -> Result<Identity, TransactionError> {
        let earlier = earlier.unwrap_or(Identity { id: -1, epoch: -1 });
        let request = InitProducerIdRequest {
            transactional_id: Some(self.transactional_id.clone()),
            transaction_timeout_ms: i32::try_from(self.config.transaction_timeout_ms)
                .unwrap_or(i32::MAX),
            producer_id: earlier.id,
            producer_epoch: earlier.epoch,
            ..Default::default()
        };
        let question = Question {
            call: Call::Init,
            method,
            request: &request,
            max_version: i16::MAX,
            code: |response| response.error_code,
        };
        let response = self.ask(shared, &self.coordinator, question).await?;
        Ok(Identity { id: response.producer_id, epoch: response.producer_epoch })
    }

    /// Tells the coordinator that a partition is in the transaction.
    pub(super) async fn add_partition(
        &self,
        shared: &Shared,
        partition: &TopicPartition,
    ) -> Result<(), TransactionError> {
        let identity = shared.with_transaction(self, |transaction| {
            transaction.asked_to_add();
            transaction.identity()
        });
        let Identity { id, epoch } = identity.unwrap_or(Identity { id: -1, epoch: -1 });
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.transactional_id.clone(),
            v3_and_below_producer_id: id,
            v3_and_below_producer_epoch: epoch,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: partition.topic.clone(),
                partitions: vec![partition.partition],
            }],
            ..Default::default()
        };
        let question = Question {
            call: Call::AddPartitions,
            method: "send",
            request: &request,
            max_version: ADD_PARTITIONS_BY_PRODUCER,
            code: |response| {
                let topics = response.results_by_topic_v3_and_below.iter();
                let mut codes = topics.flat_map(|topic| &topic.results_by_partition);
                codes.next().map_or(0, |partition| partition.partition_error_code)
            },
        };
        self.ask(shared, &self.coordinator, question).await.map_err(abortable)?;
        shared.with_transaction(self, |transaction| transaction.added(partition.clone()));
        Ok(())
    }

    /// Sends EndTxn. Returns the next identity if the coordinator assigns one.
    pub(super) async fn end(
        &self,
        shared: &Shared,
        method: &'static str,
        ToEnd { identity, in_doubt }: ToEnd,
        commit: bool,
    ) -> Result<Option<Identity>, TransactionError> {
        let protocol = shared.with_transaction(self, |transaction| transaction.protocol());
        let request = EndTxnRequest {
            transactional_id: self.transactional_id.clone(),
            producer_id: identity.id,
            producer_epoch: identity.epoch,
            committed: commit,
        };
        let question = Question {
            call: Call::End { commit },
            method,
            request: &request,
            max_version: match protocol {
                Protocol::First => END_WITHOUT_NEW_EPOCH,
                Protocol::Second => i16::MAX,
            },
            code: match in_doubt {
                false => |response| response.error_code,
                true => |response| match ErrorCode(response.error_code) {
                    // The coordinator has no open transaction.
                    ErrorCode::INVALID_TXN_STATE => ErrorCode::NONE.0,
                    code => code.0,
                },
            },
        };
        let response = self.ask(shared, &self.coordinator, question).await?;
        let next = Identity { id: response.producer_id, epoch: response.producer_epoch };
        Ok(Some(next).filter(|next| next.id >= 0))
    }
}
