//! Keeps a cluster's authority: makes it, takes one step of [`Authority::next`] a pass, and publishes its certificate.

use crds::Reason;
use crds::cluster::resource::Cluster;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use k8s_openapi::jiff::Timestamp;

use super::{Stage, keystore, verify};
use crate::api::{self, ApiFailure};
use crate::cluster::dereference::Live;
use crate::cluster::names;
use crate::cluster::validate::Wanted;
use crate::context::Context;
use crate::drive::Reconciled as _;
use crate::labels::Map;
use crate::pki::authority::{
    self, Authority, IssueError, Phase, Progress, Requests, Signer, TRUSTED_KEY,
};
use crate::verdict::Verdict;

/// A cluster's certificates after a pass.
#[derive(Debug, Default)]
pub(crate) struct Certificates {
    pub(crate) authority: Option<Authority>,
    pub(super) brokers_not_after: Option<Timestamp>,
    /// What a replacement waits for.
    pub(super) waiting_for: Option<String>,
    /// Whether the next pass has something to do that no event announces.
    pub(crate) is_busy: bool,
    /// What a person has to correct. The certificates that are there stay in use meanwhile.
    pub(crate) problem: Option<Verdict>,
    /// Whether brokers need certificates and can have none.
    pub(crate) are_missing: bool,
}

pub(crate) async fn keep_certificates(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
) -> Result<Certificates, ApiFailure> {
    let authority = live.authority.as_ref().and_then(Authority::of_secret);
    let mut kept = Certificates { authority, ..Certificates::default() };
    if wanted.security.is_open() {
        if wanted.security.is_concerned {
            ctx.metrics.forget_certificates(&wanted.namespace, &wanted.name);
            keystore::delete(ctx, wanted).await?;
        }
        return Ok(kept);
    }
    let old = keystore::read(ctx, wanted).await?;
    if kept.authority.is_none()
        && let Some(conflict) = of_somebody_else(ctx, wanted, old.as_ref()).await?
    {
        (kept.problem, kept.are_missing) = (Some(conflict), wanted.security.stage != Stage::OPEN);
        return Ok(kept);
    }
    let next = match requests(ctx, wanted).await? {
        Ok(requests) => next(ctx, (wanted, live), &requests, old.is_some(), &mut kept).await,
        Err(problem) => Err(problem),
    };
    match next {
        Ok(next) if Some(&next) == kept.authority.as_ref() => {}
        Ok(next) => {
            write(ctx, wanted, live, &next).await?;
            (kept.authority, kept.is_busy) = (Some(next), true);
        }
        Err(problem) => kept.problem = Some(problem),
    }
    let Some(authority) = kept.authority.clone() else {
        kept.are_missing = wanted.security.stage != Stage::OPEN;
        return Ok(kept);
    };
    publish(ctx, wanted, &authority).await?;
    keystore::keep(ctx, (wanted, live), &authority, old.as_ref(), &mut kept).await?;
    let ends = [Some(authority.signer().facts().not_after), kept.brokers_not_after];
    ctx.metrics.certificates_end(&wanted.namespace, &wanted.name, ends);
    Ok(kept)
}

/// What to say if a person's object has a name that the cluster is about to need.
async fn of_somebody_else(
    ctx: &Context,
    wanted: &Wanted,
    keystore: Option<&Secret>,
) -> Result<Option<Verdict>, ApiFailure> {
    let trusted = names::trusted(&wanted.name);
    let trusted = api::get::<ConfigMap>(&ctx.client, &wanted.namespace, &trusted).await?;
    let found = keystore.map(|secret| ("Secret", &secret.metadata)).into_iter();
    let mut found = found.chain(trusted.as_ref().map(|map| ("ConfigMap", &map.metadata)));
    Ok(found.find_map(|(kind, meta)| {
        let is_own = meta.labels.as_ref().is_some_and(|all| all.contains_key(names::OWNER_KEY));
        let name = meta.name.as_deref()?;
        let text = format!(
            "a protected cluster needs a {kind} {name} of its own: give yours another name"
        );
        (!is_own).then(|| Verdict::stalled(Reason::Conflict, text))
    }))
}

/// What the Cluster asks for, with the authority of the Secret that it names.
async fn requests(ctx: &Context, wanted: &Wanted) -> Result<Result<Requests, Verdict>, ApiFailure> {
    let requests = wanted.security.requests.clone();
    let Some(name) = &wanted.security.authority_secret else { return Ok(Ok(requests)) };
    let pair = keystore::pair(ctx, &wanted.namespace, name).await?;
    let given = pair.and_then(|pair| {
        Signer::read(&pair.certificate_pem, &pair.key_pem)
            .and_then(Signer::tried)
            .map_err(|e| format!("Secret {name}: {e}"))
    });
    Ok(given.map(|given| Requests { given: Some(given), ..requests }).map_err(|why| {
        Verdict::stalled(Reason::InvalidSpec, format!("spec.security.authority.secretName: {why}"))
    }))
}

/// The authority as it is to be written down.
async fn next(
    ctx: &Context,
    (wanted, live): (&Wanted, &Live),
    requests: &Requests,
    has_keystore: bool,
    kept: &mut Certificates,
) -> Result<Authority, Verdict> {
    let now = Timestamp::now();
    let Some(authority) = &kept.authority else {
        let is_lost = has_keystore && requests.given.is_none();
        if is_lost || live.authority.is_some() {
            return Err(lost(&wanted.name));
        }
        return Authority::first(requests, now).map_err(|error| unusable(&error));
    };
    let progress = match authority.overlap_ends(requests) {
        _ if *authority.phase() == Phase::Stable => Progress::Verified,
        Some(end) if now < end => Progress::Waiting(format!("the end of the overlap at {end:.0}")),
        _ => {
            kept.is_busy = true;
            verify::progress(ctx, (wanted, live), authority).await
        }
    };
    if let Progress::Waiting(what) = &progress {
        kept.waiting_for = Some(what.clone());
        let is_near = |end: Timestamp| end.duration_since(now).as_mins() < 2;
        kept.is_busy |= authority.overlap_ends(requests).is_some_and(is_near);
    }
    authority.next(requests, &progress, now).map_err(|error| unusable(&error))
}

/// Fails if somebody else has written the Secret since it was read: no key is ever overwritten unseen.
async fn write(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
    authority: &Authority,
) -> Result<Secret, ApiFailure> {
    let name = authority::secret_name(&wanted.name);
    tracing::info!(
        secret = name,
        phase = authority.phase().name(),
        "writing a cluster's authority"
    );
    match &live.authority {
        Some(old) => {
            let secret = authority.secret(old.metadata.clone());
            api::replace(&ctx.client, Cluster::MANAGER, &secret).await
        }
        None => {
            let meta = names::labels(&wanted.name).meta(name, &wanted.namespace, None);
            api::create(&ctx.client, Cluster::MANAGER, &authority.secret(meta)).await
        }
    }
}

async fn publish(ctx: &Context, wanted: &Wanted, authority: &Authority) -> Result<(), ApiFailure> {
    let (labels, name) = (names::labels(&wanted.name), names::trusted(&wanted.name));
    let config_map = ConfigMap {
        metadata: labels.meta(name, &wanted.namespace, wanted.owner.clone()),
        data: Some(Map::from([(TRUSTED_KEY.to_owned(), authority.trusted_pem().to_owned())])),
        ..Default::default()
    };
    api::apply(&ctx.client, Cluster::MANAGER, &config_map).await.map(drop)
}

pub(super) fn unusable(error: &IssueError) -> Verdict {
    Verdict::stalled(Reason::InvalidSpec, format!("spec.security.authority: {error}"))
}

fn lost(cluster: &str) -> Verdict {
    let (own, keystore) = (authority::secret_name(cluster), names::keystore(cluster));
    let text = format!(
        "Secret {own} does not hold the cluster's authority: restore it; or begin with a new authority, which no client trusts yet: \
         kubectl delete secret --ignore-not-found {own} {keystore}"
    );
    Verdict::stalled(Reason::IdentityLost, text)
}
