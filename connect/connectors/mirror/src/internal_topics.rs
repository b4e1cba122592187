//! Creates MirrorMaker's own topics.

use std::time::Duration;

use client::{Client, ClientError, NewTopic};
use protocol::ErrorCode;

use crate::blocking::block_on;
use crate::error::{ClusterError, ErrorContext};

pub(crate) async fn create_internal(
    client: &Client,
    name: &str,
    replication_factor: i16,
) -> Result<(), ClusterError> {
    let creating = async {
        let admin = client.admin();
        if admin
            .describe_topics(&[name.to_owned()])
            .await?
            .iter()
            .all(|topic| topic.error.is_none())
        {
            return Ok(());
        }
        let topic = NewTopic::new(name).with_partitions(1).with_config("cleanup.policy", "compact");
        let topic = NewTopic { replication_factor, ..topic };
        match admin.create_topics(vec![topic]).await?.pop() {
            Some((_, Err(error))) if error.code != ErrorCode::TOPIC_ALREADY_EXISTS => {
                Err(ClientError::from(error))
            }
            _ => Ok(()),
        }
    };
    creating.await.context(format_args!("create the topic {name}"))
}

/// Runs [`create_internal`] from a connector's synchronous `start` method.
pub(crate) fn create_internal_blocking(
    client: &Client,
    name: &str,
    replication_factor: i16,
) -> Result<(), ClusterError> {
    let action = format!("create the topic {name}");
    block_on(&action, Duration::from_secs(60), create_internal(client, name, replication_factor))
}
