//! The admin client.

use std::collections::BTreeMap;

use client::{
    ApiError, ClientConfig, ClientError, ClientSecurity, CommittedOffset, ConfigEntry, ConfigOp,
    GroupDescription, NewTopic, OffsetSpec, PartitionInfo, TopicConfigs, TopicDescription,
    TopicListing,
};
use protocol::{ErrorCode, Str, TopicPartition, Uuid};

use super::LEADER_EPOCH;
use crate::cluster::Topic;
use crate::{Cluster, PARTITIONS, Request};

type Response<T> = Result<T, ClientError>;
type PerTopic<T> = Response<Vec<(String, Result<T, ApiError>)>>;
type PerPartition<T> = Vec<(TopicPartition, Response<T>)>;

#[derive(Debug, Clone)]
pub struct Client(Admin);

impl Client {
    pub fn with_security(_: ClientConfig, _: ClientSecurity) -> Client {
        Client(Admin)
    }

    pub fn admin(&self) -> Admin {
        self.0.clone()
    }

    pub async fn topic(&self, name: &Str) -> Response<TopicDescription> {
        call(|cluster| describe(cluster, name)).await
    }
}

#[derive(Debug, Clone, Copy)]
pub struct ListedOffset {
    pub offset: i64,
    pub leader_epoch: i32,
}

async fn call<T>(effect: impl FnOnce(&mut Cluster) -> T) -> Response<T> {
    Ok(Request::Admin.send(effect).await)
}

fn describe(cluster: &Cluster, name: &str) -> TopicDescription {
    let topic = cluster.topics.get(name);
    let partition = |id| PartitionInfo {
        id,
        leader: 0,
        leader_epoch: LEADER_EPOCH,
        replicas: Vec::new(),
        isr: Vec::new(),
        offline: Vec::new(),
    };
    TopicDescription {
        name: name.to_owned(),
        topic_id: topic.map_or(Uuid::ZERO, |topic| topic.id),
        is_internal: false,
        partitions: (0..cluster.partition_count(name).unwrap_or(0)).map(partition).collect(),
        error: topic.is_none().then(|| ApiError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)),
    }
}

fn configs(cluster: &Cluster, topic: &str) -> TopicConfigs {
    let entry = |(name, value): (&String, &String)| ConfigEntry {
        name: name.clone(),
        value: Some(value.clone()),
        source: 1,
        is_default: false,
        read_only: false,
        is_sensitive: false,
    };
    cluster.topics[topic].configs.iter().map(entry).collect()
}

pub async fn delete_topic(_: &Admin, topic_id: Uuid) -> Response<()> {
    call(|cluster| {
        let found = cluster.topics.iter().find(|(_, topic)| topic.id == topic_id);
        if let Some(name) = found.map(|(name, _)| name.clone()) {
            cluster.delete_topics(|topic| name == topic);
        }
    })
    .await
}

#[derive(Debug, Clone)]
pub struct Admin;

impl Admin {
    pub async fn describe_topics(&self, names: &[String]) -> Response<Vec<TopicDescription>> {
        call(|cluster| names.iter().map(|name| describe(cluster, name)).collect()).await
    }

    pub async fn list_topics(&self) -> Response<Vec<TopicListing>> {
        let listing = |(name, topic): (&Str, &Topic)| TopicListing {
            name: name.to_string(),
            topic_id: topic.id,
            is_internal: false,
        };
        call(|cluster| cluster.topics.iter().map(listing).collect()).await
    }

    pub async fn create_topics(&self, topics: Vec<NewTopic>) -> PerTopic<()> {
        for NewTopic { name, partitions, configs, .. } in &topics {
            let count = if *partitions > 0 { *partitions } else { PARTITIONS };
            let configs: Vec<_> = configs.iter().map(|(key, value)| (&**key, &**value)).collect();
            call(|cluster| cluster.create_topic_with(name, count, &configs)).await?;
        }
        Ok(topics.into_iter().map(|topic| (topic.name, Ok(()))).collect())
    }

    pub async fn describe_topic_configs(&self, names: &[String]) -> PerTopic<TopicConfigs> {
        call(|cluster| {
            names.iter().map(|name| (name.clone(), Ok(configs(cluster, name)))).collect()
        })
        .await
    }

    pub async fn alter_topic_configs(
        &self,
        topic: &str,
        changes: Vec<(String, ConfigOp)>,
    ) -> Response<()> {
        call(|cluster| {
            for (key, change) in changes {
                if let (Some(topic), ConfigOp::Set(value)) = (cluster.topics.get_mut(topic), change)
                {
                    topic.configs.insert(key, value);
                }
            }
        })
        .await
    }

    /// Has no effect: a streams group always has one standby replica.
    pub async fn alter_group_configs(&self, _: &str, _: Vec<(String, ConfigOp)>) -> Response<()> {
        call(|_| ()).await
    }

    /// Omits the members, which a worker inspects only for queries and for older releases.
    pub async fn describe_group(&self, group: &str) -> Response<GroupDescription> {
        call(|_| GroupDescription {
            group_id: group.to_owned(),
            state: String::new(),
            protocol_type: String::new(),
            protocol: String::new(),
            members: Vec::new(),
        })
        .await
    }

    pub async fn remove_streams_member(&self, _: &str, member_id: Str) -> Response<()> {
        call(|cluster| cluster.group.remove(&member_id)).await
    }

    pub async fn committed_offsets(&self, _: &str) -> Response<BTreeMap<TopicPartition, i64>> {
        call(|cluster| cluster.offsets.iter().map(|(id, at)| (id.clone(), at.offset)).collect())
            .await
    }

    pub async fn committed_offsets_with_metadata(
        &self,
        _: &str,
        _: bool,
    ) -> Response<BTreeMap<TopicPartition, CommittedOffset>> {
        call(|cluster| cluster.offsets.clone()).await
    }

    pub async fn refusal_of_transactions(&self, _: &str) -> Response<Option<ApiError>> {
        call(|cluster| {
            cluster.lacks_transactions.then(|| ApiError::new(ErrorCode::UNSUPPORTED_VERSION))
        })
        .await
    }

    pub async fn list_offsets(
        &self,
        asked: &[(TopicPartition, OffsetSpec)],
    ) -> PerPartition<ListedOffset> {
        let list = |cluster: &mut Cluster, (id, spec): &(TopicPartition, OffsetSpec)| {
            if let Some(error) = describe(cluster, &id.topic).error {
                return (id.clone(), Err(ClientError::Api(error)));
            }
            let log = cluster.log(id);
            let offset = if *spec == OffsetSpec::Earliest { log.start } else { log.end };
            (id.clone(), Ok(ListedOffset { offset, leader_epoch: LEADER_EPOCH }))
        };
        Request::Admin.send(|cluster| asked.iter().map(|of| list(cluster, of)).collect()).await
    }

    pub async fn list_offsets_with_epochs(
        &self,
        asked: &[(TopicPartition, OffsetSpec)],
    ) -> PerPartition<ListedOffset> {
        self.list_offsets(asked).await
    }

    pub async fn end_of_epoch(&self, id: &TopicPartition, _: i32) -> Response<i64> {
        call(|cluster| cluster.log(id).end).await
    }

    pub async fn delete_records(
        &self,
        before: &[(TopicPartition, i64)],
    ) -> Response<PerPartition<i64>> {
        for (id, offset) in before {
            call(|cluster| cluster.log(id).delete_before(*offset)).await?;
        }
        Ok(before.iter().map(|(id, offset)| (id.clone(), Ok(*offset))).collect())
    }
}
