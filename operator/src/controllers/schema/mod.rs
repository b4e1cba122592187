//! `Schema`: registers a schema and sets the compatibility level of its subject.

mod registry;

use std::time::Duration;

use crds::{Reason, Schema, SchemaStatus};

use self::registry::{Registry, RegistryFailure};
use crate::clients::kafka::KafkaClients;
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::{self, Verdict};
use crate::reconciler::context::Context;
use crate::reconciler::{Outcome, reconciled};

reconciled!(Schema, SchemaStatus, schema);

const RESYNC: Duration = Duration::from_secs(60);
/// Retry interval. A rejected schema can become valid once its references are registered.
const RETRY: Duration = Duration::from_secs(5);

async fn reconcile(object: &Schema, ctx: &Context) -> Result<Outcome<SchemaStatus>, ApiFailure> {
    if api::is_deleted(object) {
        return Ok(Outcome::Gone);
    }
    let mut status = object.status.clone().unwrap_or_default();
    let verdict = match Registry::of(object, (&ctx.client, &ctx.http, &ctx.kafka)).await? {
        Ok(registry) => {
            register(object, &registry, &mut status).await.unwrap_or_else(RegistryFailure::verdict)
        }
        Err(verdict) => verdict,
    };
    let verdict = conditions::keep_ready(&status.conditions, object.metadata.generation, verdict);
    let again = if verdict.reason() == Reason::Ready { RESYNC } else { RETRY };
    Ok(Outcome::Found { verdict, status, again: Some(backoff::jitter(again, 0.8..1.2)) })
}

async fn register(
    object: &Schema,
    registry: &Registry<'_>,
    status: &mut SchemaStatus,
) -> Result<Verdict, RegistryFailure> {
    let level = &object.spec.compatibility;
    // A level that this object never set is left alone.
    let is_managed = level.is_some() || status.compatibility.is_some();
    if is_managed && registry.level().await? != *level {
        registry.set_level(level.as_deref()).await?;
    }
    status.compatibility.clone_from(level);
    let registered = registry.register().await?;
    (status.id, status.version) = (Some(registered.id), Some(registered.version));
    Ok(Verdict::ready(format!("version {} of subject {}", registered.version, object.subject())))
}

/// Returns why the registry would reject the schema, or `None` if it would not or that is unknown.
pub(crate) async fn rejection(
    object: &Schema,
    clients: (&kube::Client, &reqwest::Client, &KafkaClients),
) -> Option<String> {
    let registry = Registry::of(object, clients).await.ok()?.ok()?;
    let level = &object.spec.compatibility;
    let had_level = object.status.as_ref().is_some_and(|status| status.compatibility.is_some());
    let keeps_level = (level.is_none() && !had_level) || registry.level().await.ok()? == *level;
    match registry.check().await {
        Err(RegistryFailure::Incompatible(text)) if keeps_level => Some(text),
        // References may be registered later in the same apply.
        Err(RegistryFailure::Invalid(text)) if object.spec.references.is_empty() => Some(text),
        _ => None,
    }
}
