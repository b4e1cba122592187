//! Step one: reads the objects with the proxy's names and checks their ownership.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::{Resource, ResourceExt as _};

use super::names;
use crate::api::{self, ApiFailure};
use crate::cluster::{self, ownership};
use crate::context::Context;
use crate::user::worker::{Found, Kind};
use crate::verdict::Verdict;

/// The live objects, regardless of owner.
#[derive(Debug)]
pub(super) struct Live {
    pub(super) set: Option<StatefulSet>,
    pub(super) pods: Vec<Pod>,
    pub(super) services: Vec<Service>,
    pub(super) policy: Option<NetworkPolicy>,
    pub(super) brokers_have_policy: bool,
    pub(super) login: Found,
}

pub(super) async fn dereference(
    ctx: &Context,
    (name, namespace): (&str, &str),
    set: Option<StatefulSet>,
) -> Result<Live, ApiFailure> {
    let (common, headless) = (names::common(name), names::headless(name));
    let (labels, of_brokers) = (names::labels(name).query(), cluster::names::common(name));
    let (pods, service, headless, policy, of_brokers, login) = tokio::try_join!(
        api::list(&ctx.client, namespace, &labels),
        ownership::service(ctx, namespace, &common),
        ownership::service(ctx, namespace, &headless),
        api::get(&ctx.client, namespace, &common),
        api::get::<NetworkPolicy>(&ctx.client, namespace, &of_brokers),
        Found::read(ctx, Kind::RestProxy, namespace, name, name),
    )?;
    let services = service.into_iter().chain(headless).collect();
    Ok(Live { set, pods, services, policy, brokers_have_policy: of_brokers.is_some(), login })
}

/// Whether an object has all labels of this cluster's proxy.
pub(super) fn is_own(cluster: &str, object: &impl Resource) -> bool {
    names::labels(cluster).all().iter().all(|(key, value)| object.labels().get(key) == Some(value))
}

impl Live {
    /// Returns a conflict if any of the objects is foreign.
    pub(super) fn conflict(&self, cluster: &str) -> Option<Verdict> {
        fn of(kind: &str, cluster: &str, object: &impl Resource) -> Option<Verdict> {
            (!is_own(cluster, object)).then(|| ownership::conflict(kind, &object.name_any()))
        }
        let set = self.set.iter().filter_map(|set| of("StatefulSet", cluster, set));
        let services = self.services.iter().filter_map(|service| of("Service", cluster, service));
        let policy = self.policy.iter().filter(|_| self.brokers_have_policy);
        set.chain(services)
            .chain(policy.filter_map(|policy| of("NetworkPolicy", cluster, policy)))
            .next()
    }
}
