//! Removes the reassignment throttle. It persists in the broker config, so the operator records
//! setting it, and clears the throttle and then the record when the field is removed.

use super::dereference::Live;
use super::validate::Wanted;
use crate::clients::safety::{Brokers, Order};
use crate::cluster_info::identity::{Identity, Noted};
use crate::controllers::rebalance;
use crate::kubernetes::api::{self, ApiFailure};
use crate::reconciler::context::Context;

/// Removes the throttle if the spec has none. Deferred if the brokers fail or a Rebalance has
/// overridden it.
pub(super) async fn lift(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
    brokers: &impl Brokers,
) -> Result<(), ApiFailure> {
    if wanted.bandwidth.is_some() || !wanted.noted.limited {
        return Ok(());
    }
    let Some(config_map) = &live.identity else { return Ok(()) };
    let Some(identity) = Identity::read(config_map) else { return Ok(()) };
    if rebalance::limit_before(ctx, &wanted.namespace, &wanted.name, None).await?.is_some() {
        // The Rebalance would restore the throttle.
        return Ok(());
    }
    if let Err(failure) = brokers.order(&Order::Limit(None)).await {
        tracing::debug!(cluster = wanted.name, %failure, "failed to remove the reassignment throttle");
        return Ok(());
    }
    let noted = Noted { limited: false, ..identity.noted.clone() };
    let changes = Identity { noted, ..identity }.changes(config_map);
    api::set_data(&ctx.client, config_map, &changes).await.map(drop)
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use crds::cluster::resource::Cluster;
    use serde_json::json;

    use super::super::validate::validate;
    use super::*;
    use crate::clients::safety::{Answer, Done, Question, SafetyFailure};
    use crate::testing::FakeApi;

    /// Fake brokers that record orders if they are responsive.
    struct Orders(Mutex<Vec<Order>>, bool);

    impl Brokers for Orders {
        async fn ask(&self, _: &Question) -> Result<Answer, SafetyFailure> {
            Err(SafetyFailure::mismatched())
        }

        async fn order(&self, order: &Order) -> Result<Done, SafetyFailure> {
            self.0.lock().unwrap().push(order.clone());
            if self.1 { Ok(Done::Done) } else { Err(SafetyFailure::mismatched()) }
        }
    }

    /// Reconciles a throttled cluster. Returns the recorded flag and the number of orders.
    async fn pass(spec: serde_json::Value, answers: bool) -> (bool, usize) {
        pass_beside(json!({}), spec, answers).await
    }

    /// [`pass`] while there is a Rebalance of the cluster with this status.
    async fn pass_beside(
        rebalance: serde_json::Value,
        spec: serde_json::Value,
        answers: bool,
    ) -> (bool, usize) {
        const PATH: &str = "/api/v1/namespaces/shop/configmaps/demo-identity";
        let (api, ctx) = FakeApi::start().await;
        api.put(
            "/apis/vltava.dev/v1alpha1/namespaces/shop/rebalances/r",
            json!({"apiVersion": crds::API_VERSION, "kind": "Rebalance", "metadata": {"name": "r", "namespace": "shop", "uid": "r"},
                "spec": {"clusterRef": {"name": "demo"}}, "status": rebalance}),
        );
        let data = json!({"clusterId": "abc", "voters": "0", "founded": "true", "limited": "true"});
        let metadata = json!({"name": "demo-identity", "namespace": "shop"});
        let config_map = json!({"metadata": metadata, "data": data});
        api.put(PATH, config_map.clone());
        let cluster: Cluster = serde_json::from_value(json!({
            "apiVersion": crds::API_VERSION, "kind": "Cluster",
            "metadata": {"name": "demo", "namespace": "shop"}, "spec": spec}))
        .unwrap();
        let identity = serde_json::from_value(config_map).unwrap();
        let labels = json!({"vltava.dev/cluster": "demo", "vltava.dev/broker-id": "0"});
        let claim = json!({"metadata": {"name": "data-demo-0", "labels": labels}});
        let claims = vec![serde_json::from_value(claim).unwrap()];
        let live = Live { identity: Some(identity), claims, ..Live::default() };
        let wanted = validate(&cluster, &live, "v", "x").unwrap();
        let brokers = Orders(Mutex::default(), answers);
        lift(&ctx, &wanted, &live, &brokers).await.unwrap();
        let is_noted = api.get(PATH).unwrap()["data"].get("limited").is_some();
        (is_noted, brokers.0.into_inner().unwrap().len())
    }

    #[tokio::test]
    async fn removes_throttle_with_its_field() {
        assert_eq!(pass(json!({"rebalance": {"bandwidth": "50Mi"}}), true).await, (true, 0));
        assert_eq!(pass(json!({}), false).await, (true, 1), "it is tried again");
        assert_eq!(pass(json!({}), true).await, (false, 1));
    }

    #[tokio::test]
    async fn defers_throttle_removal_until_rebalance_ends() {
        let moves = json!({"phase": "Executing", "limitBefore": {"bytesPerSecond": 50}});
        assert_eq!(pass_beside(moves, json!({}), true).await, (true, 0));
        let done = json!({"phase": "Completed"});
        assert_eq!(pass_beside(done, json!({}), true).await, (false, 1));
    }
}
