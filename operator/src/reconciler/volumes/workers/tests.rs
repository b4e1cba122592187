use serde_json::{Value, json};

use super::*;
use crate::testing::FakeApi;

const SET: &str = "/apis/apps/v1/namespaces/shop/statefulsets/x-streams";

fn path(ordinal: i32) -> String {
    format!("/api/v1/namespaces/shop/persistentvolumeclaims/state-x-streams-{ordinal}")
}

/// The claim of a worker. It has a volume if the phase is `Bound`.
fn claim(ordinal: i32, class: &str, size: &str, phase: &str) -> Value {
    let spec = json!({"storageClassName": class, "resources": {"requests": {"storage": size}}});
    let metadata = json!({"name": format!("state-x-streams-{ordinal}"), "namespace": "shop", "uid": format!("u-{ordinal}"),
        "resourceVersion": "1", "ownerReferences": [{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "x-streams", "uid": "u-set"}]});
    json!({"metadata": metadata, "spec": spec, "status": {"phase": phase}})
}

fn set(class: &str, size: &str) -> Value {
    let mut template = claim(0, class, size, "Pending");
    template["metadata"] = json!({"name": "state"});
    json!({
        "metadata": {"name": "x-streams", "namespace": "shop", "uid": "u-set"},
        "spec": {"selector": {}, "serviceName": "s", "template": {}, "volumeClaimTemplates": [template]}})
}

fn read<K: serde::de::DeserializeOwned>(value: &Value) -> K {
    serde_json::from_value(value.clone()).unwrap()
}

/// State observed at the start of a reconcile.
struct Observed {
    set: Option<StatefulSet>,
    claims: Vec<PersistentVolumeClaim>,
}

impl Observed {
    fn new(set: Option<Value>, claims: &[Value]) -> Self {
        Self { set: set.as_ref().map(read), claims: claims.iter().map(read).collect() }
    }

    fn put(&self, api: &FakeApi) {
        if let Some(set) = &self.set {
            api.put(SET, json!(set));
        }
        for (ordinal, claim) in (0..).zip(&self.claims) {
            api.put(&path(ordinal), json!(claim));
        }
    }

    /// Applies the class and size to each claim. Returns the deletions and whether an error is
    /// reported.
    async fn apply(
        &self,
        api: &FakeApi,
        ctx: &Context,
        class: &str,
        size: &str,
    ) -> (Vec<String>, bool) {
        let claims = (0..).zip(&self.claims).map(|(ordinal, _)| {
            let claim = claim(ordinal, class, size, "Pending");
            read(&json!({"metadata": {"name": claim["metadata"]["name"], "namespace": "shop"}, "spec": claim["spec"]}))
        });
        let claims: Vec<_> = claims.collect();
        let mut new = self.set.clone().unwrap_or_else(|| read(&set(class, size)));
        new.metadata.uid = None;
        let existing = Existing { set: self.set.as_ref(), claims: &self.claims };
        api.writes();
        let (_, rejected) = apply(ctx, "test", existing, &claims, &new).await.unwrap();
        let writes = api.writes().into_iter();
        let deleted = writes.filter_map(|w| Some(w.strip_prefix("DELETE ")?.to_owned()));
        (deleted.collect(), rejected.is_some())
    }
}

#[tokio::test]
async fn keeps_concurrently_bound_claim() {
    let (api, ctx) = FakeApi::start().await;
    let pending = claim(0, "fats", "1Gi", "Pending");
    let mut bound = claim(0, "fats", "1Gi", "Bound");
    bound["metadata"]["resourceVersion"] = json!("2");
    let seen = Observed::new(Some(set("fats", "1Gi")), std::slice::from_ref(&pending));
    seen.put(&api);
    api.put(&path(0), bound.clone());
    assert_eq!(seen.apply(&api, &ctx, "fast", "1Gi").await, (vec![SET.to_owned()], false));
    assert_eq!(api.get(&path(0)).unwrap()["metadata"]["uid"], "u-0", "it goes with no StatefulSet");
    let seen = Observed::new(None, &[pending]);
    assert_eq!(seen.apply(&api, &ctx, "fast", "1Gi").await, (vec![], true));
    assert_eq!(api.get(&path(0)).unwrap()["metadata"]["uid"], "u-0");
}

/// Steps repeat after an operator crash or a stale read.
#[tokio::test]
async fn every_step_is_idempotent() {
    let (api, ctx) = FakeApi::start().await;
    let pending = claim(0, "fats", "1Gi", "Pending");
    let seen = Observed::new(Some(set("fats", "1Gi")), std::slice::from_ref(&pending));
    seen.put(&api);
    for _ in 0..2 {
        assert_eq!(seen.apply(&api, &ctx, "fast", "1Gi").await, (vec![SET.to_owned()], false));
        assert!(api.get(SET).is_none() && api.get(&path(0)).is_some());
    }
    let mut terminating = set("fats", "1Gi");
    terminating["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    let seen = Observed::new(Some(terminating), std::slice::from_ref(&pending));
    assert_eq!(seen.apply(&api, &ctx, "fast", "1Gi").await, (vec![], false));
    assert_eq!(api.get(SET), None, "the next one is not made of the old one");
    let seen = Observed::new(None, &[pending]);
    assert_eq!(seen.apply(&api, &ctx, "fast", "1Gi").await, (vec![path(0)], false));
    let made = api.get(SET).unwrap();
    assert_eq!(made["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"], "fast");
    seen.apply(&api, &ctx, "fast", "1Gi").await;
    assert_eq!(api.get(&path(0)).unwrap()["spec"]["storageClassName"], "fast");
}

#[tokio::test]
async fn recreates_one_claim_while_others_are_bound() {
    let claims = [claim(0, "fast", "1Gi", "Bound"), claim(1, "fats", "1Gi", "Pending")];
    let (api, ctx) = FakeApi::start().await;
    // The API server normalizes quantities.
    let seen = Observed::new(Some(set("fast", "1024Mi")), &claims);
    seen.put(&api);
    assert_eq!(seen.apply(&api, &ctx, "fast", "1Gi").await, (vec![path(1)], false));
    // This StatefulSet has a different claim size, and its pods are kept.
    let (api, ctx) = FakeApi::start().await;
    let seen = Observed::new(Some(set("fast", "1Gi")), &claims);
    seen.put(&api);
    assert_eq!(seen.apply(&api, &ctx, "fast", "2Gi").await, (vec![], true));
}
