//! A caller that stops polling its future.

use futures_util::FutureExt;
use protocol::Str;
use tokio::time::timeout;

use crate::cluster::{Cluster, TIMEOUT};

#[tokio::test]
async fn call_suspended_while_connecting_does_not_block_others() {
    let cluster = Cluster::start().await;
    let topic = Str::from(cluster.topic(1).await);
    let client = cluster.client();
    let mut suspended = Box::pin(client.topic(&topic));
    let names = [topic.to_string()];
    let admin = client.admin();
    let mut connecting = Box::pin(admin.describe_topics(&names));
    assert!((&mut connecting).now_or_never().is_none());
    assert!((&mut suspended).now_or_never().is_none());

    let other = timeout(TIMEOUT, client.topic(&topic)).await.expect("another call is held up");
    assert_eq!(other.unwrap().partitions.len(), 1);
    assert_eq!(timeout(TIMEOUT, suspended).await.unwrap().unwrap().partitions.len(), 1);
    assert_eq!(timeout(TIMEOUT, connecting).await.unwrap().unwrap().len(), 1);
}
