//! Which installation of the operator looks after a namespace.
//!
//! The operators of one installation share a lease ([`crate::lease`]), and one of them leads. Another installation has another
//! lease, and may watch the same objects: one for all namespaces and one for a single one, say. Both would roll, move and delete. So there
//! is a Lease in each namespace with objects that names one installation, which renews it as it looks after them. The other one does
//! nothing there, and says so in its log, until the first has been silent for [`LASTS`].

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff::Timestamp;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client};

use crate::api::ApiFailure;
use crate::config::OperatorConfig;

/// Name of the Lease in each namespace.
const NAME: &str = "vltava-installation";
/// How long an installation may be silent: more than twice what lies between two looks at an object that is ready.
const LASTS: Duration = Duration::from_secs(180);
/// How old what the Lease said may be, unless something is about to be disturbed.
const RENEW: Duration = Duration::from_secs(20);
/// How often somebody else may be faster in one look.
const MAX_TRIES: usize = 3;

/// Who looks after a namespace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Keeper {
    This,
    /// The installation in this namespace.
    Another(String),
}

/// What is known of one namespace.
#[derive(Debug, Default)]
struct Seen {
    /// When the Lease last named this installation.
    ours: Option<Instant>,
    /// The version of a Lease that names another one, and when it was first seen: clocks of two machines are not compared.
    theirs: Option<(Option<String>, Instant)>,
}

/// This installation among others.
pub(crate) struct Installation {
    /// `None` if the operator leads without leases.
    client: Option<Client>,
    /// Its namespace.
    name: String,
    /// By namespace. Who looks at the Lease of one holds its lock: many objects come at once, and would only be in each other's way.
    seen: Mutex<HashMap<String, Arc<tokio::sync::Mutex<Seen>>>>,
}

/// What a look at the Lease comes to.
#[derive(Debug, PartialEq, Eq)]
enum Step {
    /// Write this installation into it.
    Write,
    Leave(String),
}

impl Installation {
    pub(crate) fn new(client: Client, config: &OperatorConfig) -> Self {
        Self {
            client: config.leader_election.then_some(client),
            name: config.own_namespace.clone(),
            seen: Mutex::default(),
        }
    }

    /// Who looks after a namespace. `now`: whether an answer of some seconds ago is too old.
    ///
    /// # Errors
    /// If nobody can say: then nothing may be done either.
    pub(crate) async fn keeper(&self, namespace: &str, now: bool) -> Result<Keeper, ApiFailure> {
        let Some(client) = &self.client else { return Ok(Keeper::This) };
        let seen = self.seen(namespace);
        let mut seen = seen.lock().await;
        let is_fresh = seen.ours.is_some_and(|at| at.elapsed() < RENEW);
        if is_fresh && !now {
            return Ok(Keeper::This);
        }
        let leases = Api::<Lease>::namespaced(client.clone(), namespace);
        let failed = |e| ApiFailure::new(format!("use Lease {NAME} of namespace {namespace}"), e);
        for _ in 0..MAX_TRIES {
            let begun = Instant::now();
            let found = match leases.get_opt(NAME).await {
                Err(e) if is_forbidden(&e) => return Ok(seen.keep(begun)),
                found => found.map_err(failed)?,
            };
            if let Step::Leave(other) = self.step(&mut seen, found.as_ref(), begun) {
                return Ok(Keeper::Another(other));
            }
            if is_fresh && found.is_some() {
                // It still names this installation, and need not be renewed yet.
                return Ok(Keeper::This);
            }
            let lease = self.lease(found.as_ref());
            let params = PostParams::default();
            // The version that was read makes the API server refuse if somebody else was faster.
            let written = match found {
                Some(_) => leases.replace(NAME, &params, &lease).await,
                None => leases.create(&params, &lease).await,
            };
            match written {
                Ok(_) => return Ok(seen.keep(begun)),
                Err(kube::Error::Api(e)) if matches!(e.code, 404 | 409) => {}
                Err(e) if is_forbidden(&e) => return Ok(seen.keep(begun)),
                Err(e) => return Err(failed(e)),
            }
        }
        Ok(Keeper::Another("(unknown: the Lease changed concurrently)".to_owned()))
    }

    fn step(&self, seen: &mut Seen, lease: Option<&Lease>, now: Instant) -> Step {
        let holder = lease.and_then(|lease| lease.spec.as_ref()?.holder_identity.clone());
        let Some(other) = holder.filter(|holder| *holder != self.name) else { return Step::Write };
        let version = lease.and_then(|lease| lease.metadata.resource_version.clone());
        seen.ours = None;
        match &seen.theirs {
            Some((known, since)) if *known == version => {
                if now.duration_since(*since) > LASTS {
                    Step::Write
                } else {
                    Step::Leave(other)
                }
            }
            _ => {
                seen.theirs = Some((version, now));
                Step::Leave(other)
            }
        }
    }

    fn lease(&self, there: Option<&Lease>) -> Lease {
        let new = ObjectMeta { name: Some(NAME.to_owned()), ..ObjectMeta::default() };
        let spec = LeaseSpec {
            holder_identity: Some(self.name.clone()),
            lease_duration_seconds: i32::try_from(LASTS.as_secs()).ok(),
            renew_time: Some(MicroTime(Timestamp::now())),
            ..LeaseSpec::default()
        };
        Lease { metadata: there.map_or(new, |there| there.metadata.clone()), spec: Some(spec) }
    }

    fn seen(&self, namespace: &str) -> Arc<tokio::sync::Mutex<Seen>> {
        let mut all = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(all.entry(namespace.to_owned()).or_default())
    }
}

impl Seen {
    fn keep(&mut self, at: Instant) -> Keeper {
        *self = Self { ours: Some(at), theirs: None };
        Keeper::This
    }
}

/// Whether there can be no Lease: the operator has the rights of an older chart, a quota is used up, or the namespace is being deleted
/// and takes no new objects. Then it goes on as without one, or a finalizer would keep the namespace for ever.
fn is_forbidden(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == 403)
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;
    use serde_json::json;

    use super::*;
    use crate::testing::FakeApi;

    const PATH: &str = "/apis/coordination.k8s.io/v1/namespaces/shop/leases/vltava-installation";

    fn installation(client: &Client, config: &OperatorConfig, namespace: &str) -> Installation {
        let own_namespace = namespace.to_owned();
        let config = OperatorConfig { leader_election: true, own_namespace, ..config.clone() };
        Installation::new(client.clone(), &config)
    }

    #[tokio::test]
    async fn of_two_installations_one_looks_after_a_namespace() {
        let (api, ctx) = FakeApi::start().await;
        let first = installation(&ctx.client, &ctx.config, "system");
        let second = installation(&ctx.client, &ctx.config, "shop");
        for now in [false, true, false] {
            assert_eq!(first.keeper("shop", now).await.unwrap(), Keeper::This);
            let other = Keeper::Another("system".to_owned());
            assert_eq!(second.keeper("shop", now).await.unwrap(), other);
        }
        assert_eq!(api.get(PATH).unwrap()["spec"]["holderIdentity"], "system");
        assert_eq!(second.keeper("other", false).await.unwrap(), Keeper::This);
    }

    #[tokio::test]
    async fn many_objects_at_once_are_not_in_each_others_way() {
        let (_, ctx) = FakeApi::start().await;
        let first = installation(&ctx.client, &ctx.config, "system");
        let all = join_all((0..32).map(|_| first.keeper("shop", false))).await;
        assert!(all.into_iter().all(|keeper| keeper.unwrap() == Keeper::This));
    }

    #[tokio::test]
    async fn without_a_lease_to_be_had_it_goes_on() {
        let (api, ctx) = FakeApi::start().await;
        api.terminate();
        let first = installation(&ctx.client, &ctx.config, "system");
        for now in [false, true] {
            assert_eq!(first.keeper("shop", now).await.unwrap(), Keeper::This);
        }
        assert_eq!(api.get(PATH), None);
    }

    #[tokio::test]
    async fn one_that_has_been_silent_for_long_is_followed() {
        let (_, ctx) = FakeApi::start().await;
        let second = installation(&ctx.client, &ctx.config, "shop");
        let lease = |version: &str| -> Lease {
            let spec = json!({"holderIdentity": "system"});
            serde_json::from_value(json!({"metadata": {"resourceVersion": version}, "spec": spec}))
                .unwrap()
        };
        let (begun, mut seen) = (Instant::now(), Seen::default());
        let leave = Step::Leave("system".to_owned());
        let mut at = |version: &str, later: Duration| {
            second.step(&mut seen, Some(&lease(version)), begun + later)
        };
        assert_eq!(at("1", Duration::ZERO), leave);
        assert_eq!(at("1", LASTS), leave);
        assert_eq!(at("2", LASTS * 2), leave, "it has been heard of");
        assert_eq!(at("2", LASTS * 3 + Duration::from_secs(1)), Step::Write);
    }
}
