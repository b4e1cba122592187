//! Tests for the creation of restored topics.

use serde_json::json;

use super::*;
use crate::features::ARCHIVE;

/// Runs a step of a recovery that creates a topic for each number.
fn recover(world: &mut World, numbers: &[u8]) {
    let restored = |number: &u8| RestoredTopic {
        topic: topic(&format!("topic-{number}"), 1, 1),
        archived_configs: ConfigMap::default(),
        id: Some(Uuid([*number; 16])),
        leader_epoch: 7,
        row: json!({}),
    };
    let key = "restore/recovery".to_owned();
    let old = world.controller.image().archive_rows().get(&key).cloned();
    let edit = ArchiveRowEdit { key, old, new: Some(json!({})) };
    let topics = numbers.iter().map(restored).collect();
    world.run(RestoreTopics { edit, topics, settings: Vec::new() }).unwrap();
}

#[test]
fn resumed_recovery_does_not_recreate_a_deleted_topic() {
    let mut world = features::begun_with(&[("metadata.version", 30), (ARCHIVE, 1)]);
    recover(&mut world, &[101, 102]);
    let deleted = world.run(DeleteTopics { topics: vec![TopicRef::Name("topic-101".into())] });
    assert!(deleted[0].is_ok());

    recover(&mut world, &[101, 102, 103]);
    let image = world.controller.image();
    let exists = [101, 102, 103].map(|number| image.topic_by_id(&Uuid([number; 16])).is_some());
    assert_eq!(exists, [false, true, true]);
}
