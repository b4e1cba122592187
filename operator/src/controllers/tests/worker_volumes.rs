//! Correcting a wrong storage class or size of worker volumes.

use super::*;
use crate::reconciler::Context;

/// A kind with workers. Tests use one worker of object `x`.
trait Workers: Reconcile + DeserializeOwned {
    const SET: &'static str;
    const CLAIM: &'static str;

    fn spec() -> Value;
}

impl Workers for Connect {
    const SET: &'static str = "/apis/apps/v1/namespaces/shop/statefulsets/x-connect";
    const CLAIM: &'static str = "/api/v1/namespaces/shop/persistentvolumeclaims/data-x-connect-0";

    fn spec() -> Value {
        json!({"clusterRef": {"name": "main"}})
    }
}

impl Workers for StreamsApp {
    const SET: &'static str = "/apis/apps/v1/namespaces/shop/statefulsets/x-streams";
    const CLAIM: &'static str = "/api/v1/namespaces/shop/persistentvolumeclaims/state-x-streams-0";

    fn spec() -> Value {
        json!({"clusterRef": {"name": "main"}, "pipelines": []})
    }
}

/// Reconciles once. Without a broker only existing workers are managed, so this ensures that a
/// StatefulSet exists.
async fn pass<K: Workers>(api: &FakeApi, ctx: &Context) {
    if api.get(K::SET).is_none() {
        put_empty_set(api, K::SET);
    }
    reconcile_object::<K>(&guard(api, "x"), ctx).await.unwrap();
}

fn set_storage<K: Workers>(api: &FakeApi, storage: Value) {
    let mut object = api.get(&path::<K>("x")).unwrap();
    object["spec"]["storage"] = storage;
    api.put(&path::<K>("x"), object);
}

/// Creates workers with an unknown storage class and a claim with the extra fields `says`, deleted
/// with the StatefulSet.
async fn with_claim<K: Workers>(phase: &str, says: &Value) -> (FakeApi, Context) {
    let (api, ctx) = FakeApi::start().await;
    api.put(&path::<Cluster>("main"), object("Cluster", "main", json!({})));
    api.put(&path::<K>("x"), object(K::KIND, "x", K::spec()));
    set_storage::<K>(&api, json!({"size": "1Gi", "storageClassName": "fats"}));
    pass::<K>(&api, &ctx).await;
    let mut set = api.get(K::SET).unwrap();
    set["metadata"]["uid"] = json!("u-set");
    api.put(K::SET, set);
    let mut claim = api.get(K::CLAIM).unwrap();
    claim["metadata"]["uid"] = json!("u-0");
    claim["metadata"]["ownerReferences"] = json!([{"kind": "StatefulSet", "uid": "u-set"}]);
    claim["status"] = json!({"phase": phase});
    for (field, value) in says.as_object().unwrap() {
        claim["spec"][field] = value.clone();
    }
    api.put(K::CLAIM, claim);
    api.writes();
    (api, ctx)
}

fn deleted(api: &FakeApi) -> Vec<String> {
    let writes = api.writes().into_iter();
    writes.filter_map(|write| Some(write.strip_prefix("DELETE ")?.to_owned())).collect()
}

async fn is_recreated<K: Workers>() {
    for storage in [
        json!({"size": "1Gi", "storageClassName": "fast"}),
        json!({"size": "1Gi"}),
        json!({"size": "2Gi", "storageClassName": "fats"}),
    ] {
        let (api, ctx) = with_claim::<K>("Pending", &json!({})).await;
        set_storage::<K>(&api, storage.clone());
        pass::<K>(&api, &ctx).await;
        // The old StatefulSet would recreate the same claim.
        assert_eq!(deleted(&api), [K::SET]);
        let status = &api.get(&path::<K>("x")).unwrap()["status"];
        assert_eq!(status.get("volumes"), None, "and it may be corrected again");
        pass::<K>(&api, &ctx).await;
        assert_eq!(deleted(&api), [K::CLAIM]);
        pass::<K>(&api, &ctx).await;
        assert_eq!(deleted(&api), [""; 0]);
        let claim = api.get(K::CLAIM).unwrap();
        assert_eq!(claim["metadata"].get("uid"), None, "it is another one");
        let set = api.get(K::SET).unwrap();
        for made in [&claim, &set["spec"]["volumeClaimTemplates"][0]] {
            assert_eq!(made["spec"]["storageClassName"], storage["storageClassName"]);
            assert_eq!(made["spec"]["resources"]["requests"]["storage"], storage["size"]);
        }
        let object = api.get(&path::<K>("x")).unwrap();
        assert_eq!(condition(&object, "Stalled").0, "False");
    }
}

#[tokio::test]
async fn recreates_unbound_claim_from_spec() {
    is_recreated::<Connect>().await;
    is_recreated::<StreamsApp>().await;
}

async fn stays<K: Workers>() {
    let snapshot = json!({"dataSource": {"kind": "VolumeSnapshot", "name": "monday"}});
    for (phase, says) in [
        ("Bound", json!({"volumeName": "pv"})),
        ("Pending", json!({"volumeName": "restored"})),
        ("Pending", json!({"selector": {"matchLabels": {"disk": "a"}}})),
        ("Pending", snapshot),
        ("Lost", json!({})),
    ] {
        let (api, ctx) = with_claim::<K>(phase, &says).await;
        set_storage::<K>(&api, json!({"size": "1Gi", "storageClassName": "fast"}));
        for _ in 0..3 {
            pass::<K>(&api, &ctx).await;
        }
        assert_eq!(deleted(&api), [""; 0], "{phase} {says}");
        let claim = api.get(K::CLAIM).unwrap();
        assert_eq!(claim["spec"]["storageClassName"], "fats");
        // This status field makes the storage class immutable.
        let object = api.get(&path::<K>("x")).unwrap();
        assert_eq!(object["status"]["volumes"], 1);
    }
}

#[tokio::test]
async fn bound_claim_keeps_storage_class() {
    stays::<Connect>().await;
    stays::<StreamsApp>().await;
}

/// The claim is retained and adopted by the next Connect of that name.
#[tokio::test]
async fn recreated_connect_may_change_storage_class() {
    let (api, ctx) = with_claim::<Connect>("Pending", &json!({})).await;
    api.remove(Connect::SET);
    set_storage::<Connect>(&api, json!({"size": "1Gi", "storageClassName": "fast"}));
    for _ in 0..2 {
        pass::<Connect>(&api, &ctx).await;
    }
    assert_eq!(deleted(&api), [Connect::CLAIM]);
    assert_eq!(api.get(Connect::CLAIM).unwrap()["spec"]["storageClassName"], "fast");
}
