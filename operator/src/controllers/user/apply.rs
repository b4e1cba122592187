//! Step 4: writes the Secret and applies the changes to the brokers.

use client::ClientSecurity;
use crds::Reason;
use crds::cluster::resource::Cluster;
use crds::user::resource::User;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use ring::digest::{SHA256, digest};

use super::brokers::{Brokers, LoginProbe};
use super::credential::{self, Credential};
use super::dereference::{Live, cluster_namespace};
use super::guest::{self, Grant};
use super::plan::{self, Change, Observed, PrincipalState, Slot};
use super::validate::{self, Desired, Target};
use super::{files, orphans, permissions, secret, tenant};
use crate::clients::kafka::KafkaError;
use crate::kubernetes::{Health, KubeError, api, inherit};
use crate::reconciler::fail_point::Moment;
use crate::reconciler::{Context, Reconcile as _};

/// Also returns the resulting Secret contents, if any.
pub(super) async fn apply(
    object: &User,
    desired: &Desired<'_>,
    live: &Live,
    ctx: &Context,
) -> Result<(Health, Option<Credential>), KubeError> {
    let rejection =
        live.secret.as_ref().and_then(|found| secret::ownership_conflict(object, found));
    let now = Timestamp::from_second(Timestamp::now().as_second()).unwrap_or_default();
    let (mut credential, bootstrap, problem) =
        match rejection.map_or_else(|| contents(object, desired, live, now), Err) {
            Ok(contents) => contents,
            Err(health) => {
                reconcile_acls(object, desired, ctx).await;
                return Ok((health, None));
            }
        };
    let build = |credential: &Credential, before: Option<&Secret>| {
        secret::build(object, desired, credential, &bootstrap, before)
    };
    // An existing Secret tracks the CA even while the brokers are unreachable.
    let mut stored = None;
    if let Some(before) = &live.secret {
        let written = write(ctx, build(&credential, Some(before)), Some(before)).await;
        if written.is_err() {
            // An immutable Secret must not preserve permissions that the Cluster withdraws.
            reconcile_acls(object, desired, ctx).await;
        }
        stored = Some(written?);
    }
    let changed = change_cluster(object, desired, Some(&credential), ctx).await;
    let is_applied = matches!(changed, Ok(Health::Ready(..) | Health::Stalled(..)));
    let health = match changed {
        // A new Secret lets pods start, so create it only after the brokers have its password.
        Err(health) if stored.is_none() => return Ok((health, None)),
        Ok(health) | Err(health) => health,
    };
    let is_rotated = is_applied && credential.publish(object, desired, now);
    if is_rotated {
        ctx.fail_points.reach("rotate-password", Moment::After);
    }
    if is_rotated || stored.is_none() {
        write(ctx, build(&credential, stored.as_ref()), stored.as_ref()).await?;
    }
    Ok((problem.unwrap_or(health), Some(credential)))
}

/// Returns the desired Secret contents and address. Parts that cannot follow the spec stay
/// unchanged and are reported in a health status, so that ACLs and `ca.crt` are still updated.
fn contents(
    object: &User,
    desired: &Desired<'_>,
    live: &Live,
    now: Timestamp,
) -> Result<(Credential, String, Option<Health>), Health> {
    let mut problem = None;
    let before = live.secret.as_ref().and_then(secret::read);
    let provided = live.provided_password.as_deref();
    let credential =
        credential::next(object, desired, before.as_ref(), provided, now).or_else(|health| {
            problem = Some(health.clone());
            before.and_then(|credential| credential.unchanged(desired, now)).ok_or(health)
        })?;
    let bootstrap = desired.bootstrap(object.spec.listener.as_deref()).map(str::to_owned);
    let bootstrap = bootstrap.or_else(|health| {
        problem = Some(health.clone());
        live.secret.as_ref().and_then(|found| secret::text(found, secret::BOOTSTRAP)).ok_or(health)
    })?;
    Ok((credential, bootstrap, problem))
}

/// Reconciles ACLs without a Secret, because clients of an earlier Secret can still authenticate.
async fn reconcile_acls(object: &User, desired: &Desired<'_>, ctx: &Context) {
    if object.status.as_ref().is_some_and(|status| status.binding.is_some()) {
        apply_acls(object, desired, ctx).await;
    }
}

/// Applies the ACLs and quotas, and leaves the passwords unchanged.
pub(super) async fn apply_acls(object: &User, desired: &Desired<'_>, ctx: &Context) {
    if let Err(health) = change_cluster(object, desired, None, ctx).await {
        let namespace = object.namespace();
        let name = object.name_any();
        let cause = health.message();
        tracing::warn!(
            namespace,
            name,
            cause,
            "the ACLs of a User without a Secret may differ from its spec"
        );
    }
}

async fn write(
    ctx: &Context,
    mut next: Secret,
    before: Option<&Secret>,
) -> Result<Secret, KubeError> {
    inherit::stamp(&mut next.metadata);
    match before {
        Some(before) if *before == next => Ok(next),
        Some(_) => api::replace(&ctx.client, User::MANAGER, &next).await,
        None => api::create(&ctx.client, User::MANAGER, &next).await,
    }
}

/// Returns `Ok` once the controller has all changes, with `Reconciling` until every broker does.
/// Without `credential`, passwords are unchanged.
async fn change_cluster(
    object: &User,
    desired: &Desired<'_>,
    credential: Option<&Credential>,
    ctx: &Context,
) -> Result<Health, Health> {
    let password = credential.and_then(Credential::password);
    let namespace = object.namespace().unwrap_or_default();
    let (acls, invalid) = permissions::of_spec(&object.spec, &desired.principal);
    // A User of another namespace must follow changes of its grant even while it is invalid.
    if cluster_namespace(object) == namespace
        && let Some(invalid) = invalid.clone()
    {
        return Err(invalid);
    }
    let mut account = PrincipalState {
        acls,
        quotas: plan::quotas(object.spec.quotas.as_ref()),
        password: desired.hash.zip(password),
    };
    let login_probe = login_probe(desired, &account)?;
    let brokers = match desired.target {
        Target::Managed { cluster, .. } => {
            Brokers::of(ctx, cluster, &desired.principal).await.map_err(failure_health)?
        }
        Target::External { address, .. } => Brokers::at(ctx, address, &desired.principal),
    };
    let observed = brokers.observe(login_probe.as_ref()).await.map_err(failure_health)?;
    let mut excess = None;
    if let Target::Managed { cluster, .. } = desired.target {
        let limited = limit(object, (cluster, &brokers), &observed, &mut account, ctx).await;
        excess = limited.map_err(failure_health)?;
        account.acls.insert(orphans::marker(&desired.principal));
    }
    let mut changes = plan::plan(&account, &observed);
    changes.retain(|change| credential.is_some() || !matches!(change, Change::DeletePassword(..)));
    if matches!(desired.target, Target::External { .. }) {
        // Only Vltava's brokers accept a second password.
        changes.retain(|change| !matches!(change, Change::SetPassword(Slot::Previous, ..)));
    }
    if !changes.is_empty() {
        // A paused operator must not restore a User that another operator has deleted.
        let managed = ctx.check_namespace_managed(&namespace).await;
        let managed = managed.map_err(|failure| failure.health())?;
        managed.map_err(|cause| Health::reconciling(Reason::Applying, cause.to_string()))?;
    }
    let is_rotating = password.is_some_and(|password| password.next.is_some());
    let salt = digest(&SHA256, object.uid().unwrap_or_default().as_bytes());
    for (index, change) in changes.iter().enumerate() {
        if is_rotating {
            let moment = if index == 0 { Moment::Before } else { Moment::Within };
            ctx.fail_points.reach("rotate-password", moment);
        }
        if let Err(failure) = brokers.change(change, salt.as_ref()).await {
            if matches!(failure, KafkaError::Rejected(_)) {
                for change in plan::restrictions(&account, &observed, change) {
                    brokers.change(&change, salt.as_ref()).await.map_err(failure_health)?;
                }
            }
            return Err(failure_health(failure));
        }
    }
    Ok(match observed.unreachable {
        Some(cause) if changes.is_empty() || !observed.accepts_password => {
            failure_health(KafkaError::Retriable(cause))
        }
        None if changes.is_empty() => invalid.or(excess).unwrap_or_else(|| {
            Health::ready(format!("clients log in with Secret {}", object.secret_name()))
        }),
        _ => Health::reconciling(Reason::Applying, "waiting for all brokers to know the user"),
    })
}

/// Reduces the account to what the Cluster grants to the User's namespace.
async fn limit(
    object: &User,
    (cluster, brokers): (&Cluster, &Brokers<'_>),
    observed: &Observed,
    account: &mut PrincipalState<'_>,
    ctx: &Context,
) -> Result<Option<Health>, KafkaError> {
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
    let mut usage = tenant::Usage::default();
    if grant.max_partitions.is_some() {
        usage.partitions = brokers.partitions(&grant.prefix).await?;
    }
    if grant.max_storage.is_some() {
        usage.storage = Box::pin(brokers.storage(&grant.prefix)).await?;
    }
    let reserved = guest::read_reserved(ctx, cluster).await?;
    Ok(tenant::limit(grant, (usage, &reserved), observed, &principal, account))
}

pub(super) fn login_probe(
    desired: &Desired<'_>,
    account: &PrincipalState<'_>,
) -> Result<Option<LoginProbe>, Health> {
    let Some((hash, password)) = account.password else { return Ok(None) };
    let user = desired.principal.name();
    let password = password.newest();
    let (security, port) = match desired.target {
        Target::Managed { authority, .. } => {
            let keys = files::with_password(authority.trusted_pem(), hash, user, password);
            let port = desired.bootstrap(None)?.rsplit(':').next().and_then(|it| it.parse().ok());
            (ClientSecurity::from_properties(&keys), port)
        }
        Target::External { connection, .. } => (
            connection.security().map(|it| it.with_password(hash.mechanism(), user, password)),
            None,
        ),
    };
    match security {
        Ok(security) => Ok(Some(LoginProbe { security, port })),
        Err(_) => {
            let text = "no login can be tried with the cluster's certificates and address";
            Err(Health::reconciling(Reason::ClusterNotReady, text))
        }
    }
}

fn failure_health(failure: KafkaError) -> Health {
    match failure {
        KafkaError::Rejected(text) => Health::stalled(Reason::BrokerRefused, text),
        KafkaError::Retriable(text) => {
            Health::reconciling(Reason::Unreachable, format!("the brokers do not answer: {text}"))
        }
    }
}
