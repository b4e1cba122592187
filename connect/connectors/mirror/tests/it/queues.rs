//! Share groups.

use std::time::Duration;

use client::{
    AcknowledgeType, Client, ConfigOp, ConfigResourceType, DescribeConfigsOptions, ShareConsumer,
};
use connect_mirror::migrate::Blocker;

use crate::support::{Pair, create, first, wait_until, write};

/// Joins the group `workers`, and accepts its next record.
async fn accept(client: &Client, expected_offset: i64) -> ShareConsumer {
    let mut consumer = ShareConsumer::new(client, "workers", &["t"]);
    let jobs = consumer.poll(1, Duration::MAX).await.unwrap();
    assert_eq!(jobs[0].record.offset, expected_offset);
    consumer.acknowledge(&jobs, AcknowledgeType::Accept).await.unwrap();
    consumer
}

#[tokio::test(flavor = "multi_thread")]
async fn share_group_resumes_after_a_cut_over_and_after_a_revert() {
    let pair = Pair::start(&[]).await;
    create(&pair.source, "t", &[]).await;
    write(&pair.source, "t", 0..5).await;
    let reset = "share.auto.offset.reset";
    let limit = "share.delivery.count.limit";
    for (client, key, value) in
        [(&pair.source, reset, "earliest"), (&pair.source, limit, "3"), (&pair.target, limit, "4")]
    {
        let change = (key.to_owned(), ConfigOp::Set(value.to_owned()));
        client.admin().alter_group_configs("workers", vec![change]).await.unwrap();
    }
    let consumer = accept(&pair.source, 0).await;
    let status = pair.copy_until(|status| status.groups == 1).await.unwrap();
    assert!(status.blockers.iter().any(|blocker| matches!(blocker, Blocker::SourceMembers(_))));
    assert!(status.omissions.iter().any(|text| text.ends_with("the target has 4")), "{status:?}");
    consumer.close().await;

    pair.cut_over().await;
    let options = DescribeConfigsOptions::default().keys(&[reset]);
    let described = pair
        .target
        .admin()
        .describe_configs(ConfigResourceType::Group, &["workers"], &options)
        .await;
    assert_eq!(described.unwrap().remove(0).1.unwrap()[0].value.as_deref(), Some("earliest"));
    accept(&pair.target, 1).await.close().await;

    assert_eq!(Box::pin(pair.migration().await.revert()).await.unwrap().groups, 1);
    accept(&pair.source, 2).await.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_a_partition_without_a_start_offset() {
    let pair = Pair::start(&[]).await;
    create(&pair.source, "t", &[]).await;
    write(&pair.source, "t", 0..5).await;
    // Joining initializes the partition, but only a fetch gives it a start offset.
    let consumer = ShareConsumer::new(&pair.source, "workers", &["t"]);
    let admin = pair.source.admin();
    wait_until(async || {
        admin
            .share_group_offsets("workers")
            .await
            .is_ok_and(|offsets| offsets.contains_key(&first("t")))
    })
    .await;
    consumer.close().await;
    let status = pair.copy().await.unwrap();
    assert!(status.omissions.iter().any(|text| text.contains("may skip a backlog")), "{status:?}");
}
