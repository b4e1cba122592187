//! Step 4: writes the Secret and applies the changes to the brokers.

use client::ClientSecurity;
use crds::Reason;
use crds::cluster::resource::Cluster;
use crds::user::resource::User;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use ring::digest::{SHA256, digest};

use super::brokers::{Brokers, Trial};
use super::credential::{self, Held};
use super::dereference::{Live, cluster_namespace};
use super::guest::{self, Grant};
use super::plan::{self, Account, Change, Slot};
use super::validate::{self, Target, Wanted};
use super::{files, orphans, permissions, secret, tenant};
use crate::clients::kafka::KafkaFailure;
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::kubernetes::inherit;
use crate::reconciler::Reconciled as _;
use crate::reconciler::context::Context;
use crate::reconciler::fail_point::Moment;

/// Also returns the resulting Secret contents, if any.
pub(super) async fn apply(
    object: &User,
    wanted: &Wanted<'_>,
    live: &Live,
    ctx: &Context,
) -> Result<(Verdict, Option<Held>), ApiFailure> {
    let refusal = live.secret.as_ref().and_then(|found| secret::refusal(object, found));
    let now = Timestamp::from_second(Timestamp::now().as_second()).unwrap_or_default();
    let (mut held, bootstrap, problem) =
        match refusal.map_or_else(|| contents(object, wanted, live, now), Err) {
            Ok(contents) => contents,
            Err(verdict) => {
                keep_rights(object, wanted, ctx).await;
                return Ok((verdict, None));
            }
        };
    let build = |held: &Held, before: Option<&Secret>| {
        secret::build(object, wanted, held, &bootstrap, before)
    };
    // An existing Secret tracks the CA even while the brokers are unreachable.
    let mut stored = None;
    if let Some(before) = &live.secret {
        let written = write(ctx, build(&held, Some(before)), Some(before)).await;
        if written.is_err() {
            // An immutable Secret must not preserve permissions that the Cluster withdraws.
            keep_rights(object, wanted, ctx).await;
        }
        stored = Some(written?);
    }
    let changed = change_cluster(object, wanted, Some(&held), ctx).await;
    let is_applied = matches!(changed, Ok(Verdict::Ready(..) | Verdict::Stalled(..)));
    let verdict = match changed {
        // A new Secret lets pods start, so create it only after the brokers have its password.
        Err(verdict) if stored.is_none() => return Ok((verdict, None)),
        Ok(verdict) | Err(verdict) => verdict,
    };
    let is_rotated = is_applied && held.publish(object, wanted, now);
    if is_rotated {
        ctx.fail_points.reach("rotate-password", Moment::After);
    }
    if is_rotated || stored.is_none() {
        write(ctx, build(&held, stored.as_ref()), stored.as_ref()).await?;
    }
    Ok((problem.unwrap_or(verdict), Some(held)))
}

/// Returns the desired Secret contents and address. Parts that cannot follow the spec stay
/// unchanged and are reported in a verdict, so that ACLs and `ca.crt` are still updated.
fn contents(
    object: &User,
    wanted: &Wanted<'_>,
    live: &Live,
    now: Timestamp,
) -> Result<(Held, String, Option<Verdict>), Verdict> {
    let mut problem = None;
    let before = live.secret.as_ref().and_then(secret::read);
    let given = live.given_password.as_deref();
    let held =
        credential::next(object, wanted, before.as_ref(), given, now).or_else(|verdict| {
            problem = Some(verdict.clone());
            before.and_then(|held| held.unchanged(wanted, now)).ok_or(verdict)
        })?;
    let bootstrap = wanted.bootstrap(object.spec.listener.as_deref()).map(str::to_owned);
    let bootstrap = bootstrap.or_else(|verdict| {
        problem = Some(verdict.clone());
        live.secret.as_ref().and_then(|found| secret::text(found, secret::BOOTSTRAP)).ok_or(verdict)
    })?;
    Ok((held, bootstrap, problem))
}

/// Reconciles ACLs without a Secret, because clients of an earlier Secret can still authenticate.
async fn keep_rights(object: &User, wanted: &Wanted<'_>, ctx: &Context) {
    let has_clients = object.status.as_ref().is_some_and(|status| status.binding.is_some());
    if has_clients && let Err(verdict) = change_cluster(object, wanted, None, ctx).await {
        let (namespace, name, why) = (object.namespace(), object.name_any(), verdict.message());
        tracing::warn!(
            namespace,
            name,
            why,
            "the ACLs of a User without a Secret may differ from its spec"
        );
    }
}

async fn write(
    ctx: &Context,
    mut next: Secret,
    before: Option<&Secret>,
) -> Result<Secret, ApiFailure> {
    inherit::stamp(&mut next.metadata);
    match before {
        Some(before) if *before == next => Ok(next),
        Some(_) => api::replace(&ctx.client, User::MANAGER, &next).await,
        None => api::create(&ctx.client, User::MANAGER, &next).await,
    }
}

/// Returns `Ok` once the controller has all changes, with `Working` until every broker does.
/// Without `held`, passwords are unchanged.
async fn change_cluster(
    object: &User,
    wanted: &Wanted<'_>,
    held: Option<&Held>,
    ctx: &Context,
) -> Result<Verdict, Verdict> {
    let password = held.and_then(Held::password);
    let namespace = object.namespace().unwrap_or_default();
    let (acls, invalid) = permissions::of_spec(&object.spec, &wanted.principal);
    // A User of another namespace must follow changes of its grant even while it is invalid.
    if let Some(invalid) = invalid.clone().filter(|_| cluster_namespace(object) == namespace) {
        return Err(invalid);
    }
    let mut account = Account {
        acls,
        quotas: plan::quotas(object.spec.quotas.as_ref()),
        password: wanted.hash.zip(password),
    };
    let trial = trial(wanted, &account)?;
    let (brokers, excess) = match wanted.target {
        Target::Managed { cluster, .. } => {
            let brokers = Brokers::of(ctx, cluster, &wanted.principal).await.map_err(because)?;
            let limited = limit(object, (cluster, &brokers), &mut account, ctx).await;
            account.acls.insert(orphans::marker(&wanted.principal));
            (brokers, limited.map_err(because)?)
        }
        Target::External { address, .. } => (Brokers::at(ctx, address, &wanted.principal), None),
    };
    let seen = brokers.look(trial.as_ref()).await.map_err(because)?;
    let mut changes = plan::plan(&account, &seen);
    changes.retain(|change| held.is_some() || !matches!(change, Change::DeletePassword(..)));
    if matches!(wanted.target, Target::External { .. }) {
        // Only Vltava's brokers accept a second password.
        changes.retain(|change| !matches!(change, Change::SetPassword(Slot::Previous, ..)));
    }
    if !changes.is_empty() {
        // A paused operator must not restore a User that another operator has deleted.
        let may_act = ctx.may_act(&namespace).await;
        let may_act = may_act.map_err(|failure| failure.verdict())?;
        may_act.map_err(|why| Verdict::working(Reason::Applying, why))?;
    }
    let is_rotating = password.is_some_and(|password| password.next.is_some());
    let salt = digest(&SHA256, object.uid().unwrap_or_default().as_bytes());
    for (index, change) in changes.iter().enumerate() {
        if is_rotating {
            let moment = if index == 0 { Moment::Before } else { Moment::Within };
            ctx.fail_points.reach("rotate-password", moment);
        }
        if let Err(failure) = brokers.change(change, salt.as_ref()).await {
            if matches!(failure, KafkaFailure::Refused(_)) {
                for change in plan::restrictions(&account, &seen, change) {
                    brokers.change(&change, salt.as_ref()).await.map_err(because)?;
                }
            }
            return Err(because(failure));
        }
    }
    Ok(match seen.silent {
        Some(why) if changes.is_empty() || !seen.accepts_password => {
            because(KafkaFailure::Later(why))
        }
        None if changes.is_empty() => invalid.or(excess).unwrap_or_else(|| {
            Verdict::ready(format!("clients log in with Secret {}", object.name_any()))
        }),
        _ => Verdict::working(Reason::Applying, "waiting for all brokers to know the user"),
    })
}

/// Reduces the account to what the Cluster grants to the User's namespace.
async fn limit(
    object: &User,
    (cluster, brokers): (&Cluster, &Brokers<'_>),
    account: &mut Account<'_>,
    ctx: &Context,
) -> Result<Option<Verdict>, KafkaFailure> {
    let namespace = object.namespace().unwrap_or_default();
    if cluster_namespace(object) == namespace {
        return Ok(None);
    }
    let principal = validate::principal(object);
    let Some(grant) = cluster.tenant(&namespace) else {
        let excess = Grant::read(ctx, cluster, brokers, &namespace).await?.limit(&mut account.acls);
        let tenants = cluster.spec.security.iter().flat_map(|security| &security.tenants);
        account.acls.extend(tenants.flat_map(|tenant| tenant::exclusions(tenant, &principal)));
        return Ok(excess);
    };
    let partitions = match grant.max_partitions {
        Some(_) => brokers.partitions(&grant.prefix).await?,
        None => 0,
    };
    let reserved = guest::read_reserved(ctx, cluster).await?;
    Ok(tenant::limit(grant, (partitions, &reserved), &principal, account))
}

fn trial(wanted: &Wanted<'_>, account: &Account<'_>) -> Result<Option<Trial>, Verdict> {
    let Some((hash, password)) = account.password else { return Ok(None) };
    let (user, password) = (wanted.principal.name(), password.newest());
    let (security, port) = match wanted.target {
        Target::Managed { authority, .. } => {
            let keys = files::with_password(authority.trusted_pem(), hash, user, password);
            let port = wanted.bootstrap(None)?.rsplit(':').next().and_then(|it| it.parse().ok());
            (ClientSecurity::from_properties(&keys), port)
        }
        Target::External { connection, .. } => (
            connection.security().map(|it| it.with_password(hash.mechanism(), user, password)),
            None,
        ),
    };
    match security {
        Ok(security) => Ok(Some(Trial { security, port })),
        Err(_) => {
            let text = "no login can be tried with the cluster's certificates and address";
            Err(Verdict::working(Reason::ClusterNotReady, text))
        }
    }
}

fn because(failure: KafkaFailure) -> Verdict {
    match failure {
        KafkaFailure::Refused(text) => Verdict::stalled(Reason::BrokerRefused, text),
        KafkaFailure::Later(text) => {
            Verdict::working(Reason::Unreachable, format!("the brokers do not answer: {text}"))
        }
    }
}
