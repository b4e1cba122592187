//! Labels and annotations that objects inherit from their resource.

use super::*;

fn generated(api: &FakeApi) -> Vec<(String, Value)> {
    let is_generated = |(_, object): &(String, Value)| {
        object["metadata"]["labels"]["app.kubernetes.io/managed-by"] == "vltava-operator"
    };
    api.objects().into_iter().filter(is_generated).collect()
}

#[tokio::test]
async fn children_inherit_metadata_without_restarts() {
    let (api, ctx) = FakeApi::start().await;
    let mut cluster = object("Cluster", "demo", json!({}));
    cluster["metadata"]["labels"] = json!({"team": "a", "unlisted": "x"});
    cluster["metadata"]["annotations"] = json!({"vltava.dev/inherit": "team, note", "note": "n"});
    api.put(&path::<Cluster>("demo"), cluster);
    reconciled::<Cluster>(&api, &ctx, "demo").await;
    let created = generated(&api);
    for kind in ["secrets", "persistentvolumeclaims", "statefulsets", "poddisruptionbudgets"] {
        assert!(created.iter().any(|(path, _)| path.contains(kind)), "{kind}");
    }
    for (path, object) in created {
        let (labels, annotations) =
            (&object["metadata"]["labels"], &object["metadata"]["annotations"]);
        assert!(labels["team"] == "a" && labels.get("unlisted").is_none(), "{path}: {labels}");
        assert_eq!(annotations["note"], "n", "{path}");
    }

    let template = api.get(SET).unwrap()["spec"]["template"].take();
    change(&api, "/metadata/labels/team", json!("b"));
    change(&api, "/metadata/annotations", json!({"vltava.dev/inherit": "team", "note": "n"}));
    reconciled::<Cluster>(&api, &ctx, "demo").await;
    for (path, object) in generated(&api) {
        assert_eq!(object["metadata"]["labels"]["team"], "b", "{path}");
        // The fake API server does not prune applied objects.
        if path.contains("/secrets/") || path.contains("/persistentvolumeclaims/") {
            assert_eq!(object["metadata"]["annotations"].get("note"), None, "{path}");
        }
    }
    assert_eq!(api.get(SET).unwrap()["spec"]["template"], template);
}
