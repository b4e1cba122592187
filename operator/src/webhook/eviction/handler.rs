//! Executes the steps of [`super::plan`] for one eviction.

use std::sync::Arc;
use std::time::Duration;

use crds::cluster::resource::Cluster;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::jiff::Timestamp;
use kube::Client;
use serde_json::Value;

use super::candidate::{candidate, motion};
use super::plan::{Known, Ruling, Step, next};
use super::review::{self, Eviction};
use crate::clients::access;
use crate::clients::kafka::KafkaClients;
use crate::clients::safety::{Answer, Brokers, Order, Question, SafetyFailure};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::labels::EVICTING;
use crate::metrics::Metrics;
use crate::webhook::Request;

/// Decision timeout. The API server waits ten seconds.
const RULING: Duration = Duration::from_secs(8);
/// Maximum steps per decision. The plan needs four.
const MAX_STEPS: usize = 8;

pub(crate) struct Judge {
    pub(crate) client: Client,
    pub(crate) http: reqwest::Client,
    pub(crate) kafka: KafkaClients,
    pub(crate) metrics: Arc<Metrics>,
}

impl Judge {
    pub(crate) async fn answer(&self, request: &Request) -> Value {
        let Some(eviction) = review::eviction(request) else { return request.allow(&[]) };
        let ruling = self.rule(&eviction).await;
        let (result, text) = match &ruling {
            Ruling::Allow => ("allowed", "it may be evicted"),
            Ruling::Refuse(text) => ("refused", text.as_str()),
        };
        let (namespace, pod, dry_run) = (&eviction.namespace, &eviction.pod, eviction.dry_run);
        tracing::info!(namespace, pod, dry_run, result, "an eviction: {text}");
        if !dry_run {
            self.metrics.ruled_on_eviction(result);
        }
        review::answer(request, &ruling)
    }

    /// Decides whether a pod may be evicted. Any error denies it.
    async fn rule(&self, eviction: &Eviction) -> Ruling {
        match tokio::time::timeout(RULING, self.consider(eviction)).await {
            Ok(Ok(ruling)) => ruling,
            Ok(Err(failure)) => Ruling::Refuse(format!(
                "it is not known whether pod {} may stop: {}",
                eviction.pod,
                failure.describe()
            )),
            Err(_) => Ruling::Refuse(format!(
                "timed out after {} s checking whether pod {} may stop",
                RULING.as_secs(),
                eviction.pod
            )),
        }
    }

    async fn consider(&self, eviction: &Eviction) -> Result<Ruling, ApiFailure> {
        let namespace = &eviction.namespace;
        let pod = api::get::<Pod>(&self.client, namespace, &eviction.pod).await?;
        let Some((pod, candidate)) = pod.and_then(|pod| candidate(&pod).map(|c| (pod, c))) else {
            return Ok(Ruling::Allow);
        };
        let owner = api::get::<Cluster>(&self.client, namespace, &candidate.cluster).await?;
        let parts = access::look(&self.client, namespace, &candidate.cluster).await?;
        let brokers = parts.brokers((&self.http, &self.kafka), (&candidate.cluster, namespace));
        let mut known = Known {
            managed: owner.is_some_and(|owner| !api::is_deleted(&owner)),
            dry_run: eviction.dry_run,
            motion: motion(&candidate, &parts.sets, &parts.pods, Timestamp::now()),
            deleted_volume: self.deleted_volume(namespace, &pod).await?,
            restart: None,
            drained: None,
            granted: false,
            candidate,
        };
        for _ in 0..MAX_STEPS {
            match next(&known) {
                Step::Ask => {
                    let question = Question::Restart(vec![known.candidate.id]);
                    known.restart = Some(match brokers.ask(&question).await {
                        Ok(Answer::Restart(answer)) => Ok(answer),
                        Ok(_) => Err(SafetyFailure::mismatched()),
                        Err(failure) => Err(failure),
                    });
                }
                Step::Drain => {
                    let order = Order::Drain(vec![known.candidate.id]);
                    known.drained = Some(brokers.order(&order).await.map(drop));
                }
                Step::Grant => {
                    let now = Timestamp::now();
                    api::annotate(&self.client, &pod, EVICTING, &now.to_string()).await?;
                    let name = &known.candidate.cluster;
                    let parts = access::look(&self.client, namespace, name).await?;
                    known.motion = motion(&known.candidate, &parts.sets, &parts.pods, now);
                    known.deleted_volume = self.deleted_volume(namespace, &pod).await?;
                    known.granted = true;
                }
                Step::Rule(ruling) => return Ok(ruling),
            }
        }
        Ok(Ruling::Refuse("planning the eviction did not converge".to_owned()))
    }

    /// Returns the pod's claim if it is terminating and held only by the pod.
    async fn deleted_volume(
        &self,
        namespace: &str,
        pod: &Pod,
    ) -> Result<Option<String>, ApiFailure> {
        let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
        for volume in volumes {
            let Some(source) = &volume.persistent_volume_claim else { continue };
            let name = &source.claim_name;
            let claim = api::get::<PersistentVolumeClaim>(&self.client, namespace, name).await?;
            if claim.is_some_and(|claim| api::is_deleted(&claim)) {
                return Ok(Some(name.clone()));
            }
        }
        Ok(None)
    }
}
