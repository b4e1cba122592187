//! State shared by all reconcilers.

use std::sync::Arc;

use crds::cluster::resource::Cluster;
use kube::runtime::events::Reporter;
use kube::{Client, ResourceExt as _};

use crate::clients::HTTP_TIMEOUT;
use crate::clients::connect_rest::ConnectRest;
use crate::clients::kafka::KafkaClients;
use crate::config::OperatorConfig;
use crate::config::app_library::AppLibrary;
use crate::config::extensions::BrokerConfigCheck;
use crate::kubernetes::api::ApiFailure;
use crate::kubernetes::events::Events;
use crate::kubernetes::inherit::Synced;
use crate::leader_election::installation::{Installation, Keeper};
use crate::leader_election::lease_check::Tenure;
use crate::metrics::Metrics;
use crate::reconciler::backoff::Backoff;
use crate::reconciler::fail_point::FailPoints;
use crate::reconciler::internal_topics::InternalTopics;
use crate::reconciler::lag_throttle::Pace;
use crate::reconciler::topics::cache::TopicCache;
use crate::reconciler::topics::creation::Creations;
use crate::reconciler::topics::deletion::Others;
use crate::reconciler::topics::partition_locks::PartitionLimits;
use crate::reconciler::topics::shared_reads::{Recent, RecentClusters};
use crate::workload::platform::Platform;

pub(crate) struct Context {
    pub(crate) client: Client,
    pub(crate) config: OperatorConfig,
    pub(crate) kafka: KafkaClients,
    pub(crate) connect: ConnectRest,
    pub(crate) http: reqwest::Client,
    pub(crate) backoff: Backoff,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) events: Events,
    pub(crate) fail_points: FailPoints,
    pub(crate) tenure: Tenure,
    pub(crate) installation: Installation,
    pub(crate) topics: TopicCache,
    pub(crate) lag_pace: Pace,
    pub(crate) inherited: Synced,
    pub(crate) partition_limits: PartitionLimits,
    pub(crate) others: Others,
    pub(crate) creations: Creations,
    pub(crate) recent_clusters: RecentClusters,
    pub(crate) recent_internal_topics: Recent<Arc<InternalTopics>>,
    /// Without this, application edits are not checked against their state and resets are disabled.
    pub(crate) apps: Option<&'static dyn AppLibrary>,
    pub(crate) check_broker_config: Option<BrokerConfigCheck>,
    pub(crate) platform: Platform,
}

impl Context {
    pub(crate) fn new(
        client: Client,
        config: OperatorConfig,
        metrics: Arc<Metrics>,
        topics: TopicCache,
    ) -> Result<Self, reqwest::Error> {
        let http = transport::http::plain().timeout(HTTP_TIMEOUT).build()?;
        let reporter = Reporter {
            controller: "vltava-operator".into(),
            instance: Some(config.identity.clone()),
        };
        Ok(Self {
            events: Events::new(client.clone(), reporter),
            tenure: Tenure::new(client.clone(), &config),
            installation: Installation::new(client.clone(), &config),
            fail_points: FailPoints::new(config.fail_points.clone()),
            client,
            config,
            kafka: KafkaClients::default(),
            connect: ConnectRest::new(http.clone()),
            http,
            backoff: Backoff::default(),
            metrics,
            topics,
            lag_pace: Pace::default(),
            inherited: Synced::default(),
            partition_limits: PartitionLimits::default(),
            others: Others::default(),
            creations: Creations::default(),
            recent_clusters: RecentClusters::default(),
            recent_internal_topics: Recent::default(),
            apps: None,
            check_broker_config: None,
            platform: Platform::default(),
        })
    }

    /// Returns an HTTPS client that trusts a cluster's CA and presents the operator's certificate.
    pub(crate) async fn https(
        &self,
        cluster: &Cluster,
    ) -> Result<Option<reqwest::Client>, ApiFailure> {
        let (namespace, name) = (cluster.namespace().unwrap_or_default(), cluster.name_any());
        let address = self.kafka.prepare(&self.client, &namespace, &name).await?;
        Ok(self.kafka.https(&address))
    }

    /// Checks that this operator still manages a namespace. Called right before any restart, move
    /// or deletion. The inner error gives the reason if not.
    ///
    /// # Errors
    /// If the check fails. The operator must not act then either.
    pub(crate) async fn may_act(&self, namespace: &str) -> Result<Result<(), String>, ApiFailure> {
        if !self.tenure.holds_now().await? {
            return Ok(Err("another operator is now the leader".to_owned()));
        }
        Ok(match self.installation.keeper(namespace, true).await? {
            Keeper::This => Ok(()),
            Keeper::Another(other) => {
                Err(format!("the operator in namespace {other} manages this namespace"))
            }
        })
    }
}
