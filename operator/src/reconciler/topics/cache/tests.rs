use serde_json::json;

use super::*;

/// An object of namespace `shop` for a topic of Cluster `demo`.
pub(crate) fn topic(name: &str, topic: &str) -> Topic {
    serde_json::from_value(json!({
        "apiVersion": crds::API_VERSION, "kind": "Topic",
        "metadata": {"name": name, "namespace": "shop", "uid": name, "generation": 1},
        "spec": {"clusterRef": {"name": "demo"}, "topicName": topic}}))
    .unwrap()
}

fn object(name: &str, kafka_name: &str) -> Guarded<Topic> {
    Guarded(Ok(topic(name, kafka_name)))
}

fn names(cache: &TopicCache, topic: &str) -> Vec<String> {
    cache.objects_for_topic("shop", "demo", topic).iter().map(|object| object.name_any()).collect()
}

#[test]
fn index_tracks_creates_updates_and_deletes() {
    let (cache, mut writer) = TopicCache::with_writer();
    for (name, topic) in [("lines", "lines"), ("copy", "lines"), ("words", "Words")] {
        writer.apply(&Event::Apply(object(name, topic)));
    }
    assert_eq!(names(&cache, "lines"), ["lines", "copy"]);
    assert_eq!(names(&cache, "Words"), ["words"]);
    assert!(names(&cache, "words").is_empty());
    assert!(cache.objects_for_topic("shop", "other", "lines").is_empty());
    assert!(cache.objects_for_topic("other", "demo", "lines").is_empty());
    writer.apply(&Event::Apply(object("copy", "lines")));
    assert_eq!(names(&cache, "lines"), ["lines", "copy"]);
    writer.apply(&Event::Apply(object("copy", "Words")));
    assert_eq!(names(&cache, "lines"), ["lines"]);
    assert_eq!(names(&cache, "Words"), ["copy", "words"]);
    writer.apply(&Event::Delete(object("words", "Words")));
    assert_eq!(names(&cache, "Words"), ["copy"]);
    assert_eq!(cache.aliases().len(), 1);
}

#[test]
fn relist_takes_effect_when_complete() {
    let (cache, mut writer) = TopicCache::with_writer();
    writer.apply(&Event::Apply(object("old", "lines")));
    writer.apply(&Event::Init);
    writer.apply(&Event::InitApply(object("new", "lines")));
    assert_eq!(names(&cache, "lines"), ["old"]);
    writer.apply(&Event::InitDone);
    assert_eq!(names(&cache, "lines"), ["new"]);
    assert_eq!(cache.aliases().len(), 1);
}
