//! A group fails over to a copy, and back.

use std::time::Duration;

use anyhow::ensure;
use client::{AutoOffsetReset, Consumer, ConsumerConfig, NewTopic, TopicPartition};

use super::records::{create, until_numbers, write};
use super::site::{MANUAL, Site, example, until};

const GROUP: &str = "billing";

async fn commit(site: &Site, topic: &'static str, offset: i64) {
    site.client
        .admin()
        .alter_offsets(GROUP, &[(TopicPartition::new(topic, 0), offset)])
        .await
        .unwrap();
}

async fn committed(site: &Site, topic: &'static str) -> Option<i64> {
    site.client
        .admin()
        .committed_offsets(GROUP)
        .await
        .unwrap()
        .get(&TopicPartition::new(topic, 0))
        .copied()
}

async fn until_committed(site: &Site, topic: &'static str, offset: i64) {
    until("the translated offset", async || {
        let found = committed(site, topic).await;
        ensure!(found == Some(offset), "{found:?} in place of {offset}");
        Ok(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn offsets_are_exact_in_both_directions_and_leave_a_group_with_members_alone() {
    let (east, west) = (Site::start(false).await, Site::start(true).await);
    write(&east.client, "orders", 0..100).await;
    east.client.admin().delete_records(&[(TopicPartition::new("orders", 0), 20)]).await.unwrap();
    commit(&east, "orders", 57).await;
    for name in ["east-topics", "east-groups"] {
        west.put(&example(MANUAL, name, (&east.address, &west.address), "")).await.unwrap();
    }
    until_numbers(&west.client, "east.orders", 20..100).await;
    write(&east.client, "orders", 100..150).await;
    let copies = until_numbers(&west.client, "east.orders", 20..150).await;
    let copy_of = |number: usize| copies[number - 20].offset;
    until_committed(&west, "east.orders", copy_of(57)).await;

    let (group_id, auto_offset_reset) = (Some(GROUP.to_owned()), AutoOffsetReset::None);
    for join in [Consumer::classic, Consumer::assigned_by_coordinator] {
        let member = join(
            &west.client,
            ConsumerConfig { group_id: group_id.clone(), auto_offset_reset, ..Default::default() },
        );
        member.subscribe(vec!["east.orders".into()]).unwrap();
        let first = until("a record", async || {
            let records = member.poll(Duration::from_millis(100)).await?;
            records.first().map(|record| record.offset).ok_or_else(|| anyhow::anyhow!("none"))
        })
        .await;
        assert_eq!(Some(first), committed(&west, "east.orders").await);
        // The gauge shows that a round has seen an offset beyond what is copied.
        commit(&east, "orders", 157).await;
        west.until_gauge("group_repeated_offsets", |repeated| repeated == 7.0).await;
        assert_eq!(Some(first), committed(&west, "east.orders").await);
        assert!(!west.get("/connectors/east-groups/status").await.unwrap().contains("cannot"));
        commit(&east, "orders", 30).await;
        west.until_gauge("group_repeated_offsets", |repeated| repeated == 0.0).await;
        member.close().await;
    }
    west.until_group_is_synced().await;
    assert_eq!(committed(&west, "east.orders").await, Some(copy_of(57)));

    let back = "source.cluster.alias=west\ntarget.cluster.alias=east";
    commit(&west, "east.orders", copy_of(120)).await;
    east.put(&example(MANUAL, "east-groups", (&west.address, &east.address), back)).await.unwrap();
    until_committed(&east, "orders", 120).await;
    commit(&east, "orders", 150).await;
    until_committed(&west, "east.orders", copy_of(149) + 1).await;
    tokio::join!(east.stop(), west.stop());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_is_not_moved_past_records_of_other_producers() {
    tokio::join!(others_write_to_the_copy(false), others_write_to_the_copy(true));
}

async fn others_write_to_the_copy(is_exactly_once: bool) {
    let (east, west) = tokio::join!(Site::start(false), Site::start(is_exactly_once));
    let (copy, mut numbers) = ("east.orders", Vec::new());
    create(&east.client, NewTopic::new("orders").with_partitions(1)).await;
    commit(&east, "orders", 0).await;
    let config = |name| example(MANUAL, name, (&east.address, &west.address), "");
    // Before the first task, during a task, never, and between tasks.
    for (round, has_other) in (0..).zip([true, true, false, true]) {
        if has_other {
            write(&west.client, copy, 100 + round..101 + round).await;
            numbers.push(100 + round);
        }
        let copying = write(&east.client, "orders", round..round + 1);
        if round < 2 {
            copying.await;
        } else {
            west.while_stopped("east-topics", copying).await;
        }
        if round == 0 {
            west.put(&config("east-topics")).await.unwrap();
            west.put(&config("east-groups")).await.unwrap();
        }
        numbers.push(round);
        let own = until_numbers(&west.client, copy, numbers.clone()).await.pop().unwrap().offset;
        let before = committed(&west, copy).await;
        commit(&east, "orders", round as i64 + 1).await;
        if has_other {
            west.until_status_has("east-groups", &format!("producers before the offset {own}:"))
                .await;
            assert_eq!(committed(&west, copy).await, before);
            commit(&west, copy, own).await;
        }
        until_committed(&west, copy, own + 1).await;
    }
    tokio::join!(east.stop(), west.stop());
}
