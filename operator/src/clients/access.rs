//! Builds clients for a cluster's brokers.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Pod, Secret};
use kube::Client;

use crate::clients::kafka::KafkaClients;
use crate::clients::safety::{KnownCluster, LiveBrokers, VerifiedHosts};
use crate::cluster_info::identity::Identity;
use crate::cluster_info::members::{broker_id, is_controller};
use crate::cluster_info::security_stage::Stage;
use crate::kubernetes::{KubeError, api};
use crate::names::cluster as names;
use crate::pki::authority::{Authority, secret_name};
use crate::workload::{ADMIN_PORT, PodState, pod_state};

/// The live objects of a cluster's brokers.
#[derive(Debug)]
pub(crate) struct ClusterObjects {
    pub(crate) sets: Vec<StatefulSet>,
    pub(crate) pods: Vec<Pod>,
    identity: Option<ConfigMap>,
    authority: Option<Authority>,
}

pub(crate) async fn read_cluster(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<ClusterObjects, KubeError> {
    let labels = names::labels(name).query();
    let identity = names::identity(name);
    let (sets, pods, identity) = tokio::try_join!(
        api::list::<StatefulSet>(client, namespace, &labels),
        api::list::<Pod>(client, namespace, &labels),
        api::get::<ConfigMap>(client, namespace, &identity),
    )?;
    let authority = authority(client, (name, namespace), identity.as_ref()).await?;
    Ok(ClusterObjects { sets, pods, identity, authority })
}

/// Returns a cluster's CA and whether its brokers require TLS.
pub(crate) async fn credentials(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<(Option<Authority>, bool), KubeError> {
    let identity = api::get::<ConfigMap>(client, namespace, &names::identity(name)).await?;
    let authority = authority(client, (name, namespace), identity.as_ref()).await?;
    Ok((authority, is_tls(identity.as_ref())))
}

/// Returns a cluster's CA, unless it is missing or does not match the brokers' certificate.
pub(crate) async fn verified_authority(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<Option<Authority>, KubeError> {
    let Some(authority) = Authority::load(client, namespace, name).await? else { return Ok(None) };
    let keystore = api::get::<Secret>(client, namespace, &names::keystore(name)).await?;
    Ok(keystore.is_none_or(|keystore| authority.matches(&keystore)).then_some(authority))
}

async fn authority(
    client: &Client,
    (name, namespace): (&str, &str),
    identity: Option<&ConfigMap>,
) -> Result<Option<Authority>, KubeError> {
    ignore_rejection_if_unsecured(Authority::load(client, namespace, name).await, identity)
}

/// Returns the CA Secret without parsing it.
pub(crate) async fn authority_secret(
    client: &Client,
    (name, namespace): (&str, &str),
    identity: Option<&ConfigMap>,
) -> Result<Option<Secret>, KubeError> {
    ignore_rejection_if_unsecured(api::get(client, namespace, &secret_name(name)).await, identity)
}

/// A cluster that was never secured does not need access to Secrets, which older roles lack.
fn ignore_rejection_if_unsecured<T>(
    result: Result<Option<T>, KubeError>,
    identity: Option<&ConfigMap>,
) -> Result<Option<T>, KubeError> {
    match result {
        Err(failure) if failure.is_rejection() && stage(identity).is_none() => Ok(None),
        result => result,
    }
}

fn stage(identity: Option<&ConfigMap>) -> Option<Stage> {
    Identity::read(identity?)?.recorded.security
}

pub(crate) fn is_tls(identity: Option<&ConfigMap>) -> bool {
    stage(identity).is_some_and(Stage::is_tls)
}

impl ClusterObjects {
    pub(crate) fn brokers<'a>(
        &self,
        clients: (&'a reqwest::Client, &'a KafkaClients),
        cluster: (&str, &str),
    ) -> LiveBrokers<'a> {
        let parts = (self.sets.as_slice(), self.pods.as_slice(), self.identity.as_ref());
        brokers(clients, cluster, parts, (self.authority.as_ref(), is_tls(self.identity.as_ref())))
    }
}

pub(crate) fn brokers<'a>(
    (http, kafka): (&'a reqwest::Client, &'a KafkaClients),
    (name, namespace): (&str, &str),
    (sets, pods, identity): (&[StatefulSet], &[Pod], Option<&ConfigMap>),
    (authority, is_tls): (Option<&Authority>, bool),
) -> LiveBrokers<'a> {
    let address = names::bootstrap(name, namespace);
    kafka.set_credentials(&address, authority, is_tls);
    let host = |id: i32| (id, names::host(name, id, namespace));
    let ids = || sets.iter().filter_map(broker_id);
    let ready = |id: &i32| {
        let pod_name = names::pod(name, *id);
        let pod = pods.iter().find(|pod| pod.metadata.name.as_ref() == Some(&pod_name));
        pod.map(pod_state) == Some(PodState::Ready)
    };
    let identity = identity.and_then(Identity::read);
    let ports = identity.as_ref().map_or_default(|identity| identity.recorded.ports);
    LiveBrokers {
        http,
        kafka,
        https: kafka.brokers_https(&address),
        address,
        hosts: ids().map(host).collect(),
        ready: ids().filter(ready).collect(),
        controllers: sets.iter().filter(|set| is_controller(*set)).filter_map(broker_id).collect(),
        admin_port: ADMIN_PORT,
        kafka_port: ports.internal(),
        cluster: identity.map(|identity| KnownCluster {
            id: identity.cluster_id,
            metadata_offset: identity.recorded.metadata_offset,
        }),
        verified_hosts: VerifiedHosts::default(),
    }
}
