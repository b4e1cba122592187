//! Removes the reassignment throttle. It persists in the broker config, so the operator records
//! setting it, and clears the throttle and then the record when the field is removed.

use super::dereference::Live;
use super::validate::Desired;
use crate::clients::safety::{Brokers, Command};
use crate::cluster_info::identity::{Identity, Recorded};
use crate::controllers::rebalance;
use crate::kubernetes::{KubeError, api};
use crate::reconciler::Context;

/// Removes the throttle if the spec has none. Deferred if the brokers fail or a Rebalance has
/// overridden it.
pub(super) async fn remove(
    ctx: &Context,
    desired: &Desired,
    live: &Live,
    brokers: &impl Brokers,
) -> Result<(), KubeError> {
    if desired.bandwidth.is_some() || !desired.recorded.has_throttle || desired.archive.is_standby {
        return Ok(());
    }
    let Some(config_map) = &live.identity else { return Ok(()) };
    let Some(identity) = Identity::read(config_map) else { return Ok(()) };
    if rebalance::limit_before(ctx, &desired.namespace, &desired.name, None).await?.is_some() {
        // The Rebalance would restore the throttle.
        return Ok(());
    }
    if let Err(failure) = brokers.execute(&Command::SetThrottle(None)).await {
        tracing::debug!(cluster = desired.name, %failure, "failed to remove the reassignment throttle");
        return Ok(());
    }
    let recorded = Recorded { has_throttle: false, ..identity.recorded.clone() };
    let changes = Identity { recorded, ..identity }.changes(config_map);
    api::set_data(&ctx.client, config_map, &changes).await.map(drop)
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use crds::cluster::resource::Cluster;
    use serde_json::json;

    use super::super::validate::validate;
    use super::*;
    use crate::clients::safety::{CommandResult, Query, Response, SafetyError};
    use crate::testing::FakeApi;

    /// Fake brokers that record commands if they are responsive.
    struct RecordingBrokers(Mutex<Vec<Command>>, bool);

    impl Brokers for RecordingBrokers {
        async fn query(&self, _: &Query) -> Result<Response, SafetyError> {
            Err(SafetyError::mismatched())
        }

        async fn execute(&self, command: &Command) -> Result<CommandResult, SafetyError> {
            self.0.lock().unwrap().push(command.clone());
            if self.1 { Ok(CommandResult::Done) } else { Err(SafetyError::mismatched()) }
        }
    }

    /// Reconciles a throttled cluster. Returns the recorded flag and the number of commands.
    async fn pass(spec: serde_json::Value, responses: bool) -> (bool, usize) {
        pass_with_rebalance(json!({}), spec, responses).await
    }

    /// [`pass`] while there is a Rebalance of the cluster with this status.
    async fn pass_with_rebalance(
        rebalance: serde_json::Value,
        spec: serde_json::Value,
        responses: bool,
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
        let desired = validate(&cluster, &live, "v", "x").unwrap();
        let brokers = RecordingBrokers(Mutex::default(), responses);
        remove(&ctx, &desired, &live, &brokers).await.unwrap();
        let is_recorded = api.get(PATH).unwrap()["data"].get("limited").is_some();
        (is_recorded, brokers.0.into_inner().unwrap().len())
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
        assert_eq!(pass_with_rebalance(moves, json!({}), true).await, (true, 0));
        let done = json!({"phase": "Completed"});
        assert_eq!(pass_with_rebalance(done, json!({}), true).await, (false, 1));
    }
}
