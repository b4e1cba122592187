//! `kafka-configs` for users, clients and addresses: quotas and SCRAM credentials.

use std::collections::BTreeMap;

use anyhow::{Context, anyhow, ensure};
use client::Admin;
use connect::api::number_text;
use ring::rand::SystemRandom;
use security::quota::{Entity, Filter};
use security::sasl::Mechanism;
use security::sasl::scram::ITERATIONS;

use super::entity::{Kind, Part};
use crate::tools::config_resource::Changes;
use crate::tools::print::{join, outln};
use crate::tools::syntax::parse_credential;

const MATCH_EXACT: i8 = 0;
const MATCH_DEFAULT: i8 = 1;
const MATCH_ANY: i8 = 2;

/// Returns the entity type, match type and name of each part.
fn components(parts: &[Part]) -> Vec<(&str, i8, Option<&str>)> {
    let components = parts.iter().filter_map(|(entity, name)| {
        let Kind::Quota(kind) = entity.kind else { return None };
        Some(match name.as_deref() {
            None => (kind, MATCH_ANY, None),
            Some("") => (kind, MATCH_DEFAULT, None),
            name => (kind, MATCH_EXACT, name),
        })
    });
    components.collect()
}

pub(super) async fn describe(admin: &Admin, parts: &[Part]) -> anyhow::Result<()> {
    for (entity, quotas) in
        admin.describe_quotas(&Filter::from_components(components(parts), true)?).await?
    {
        let names = entity.parts().map(|(kind, name)| {
            let kind = if kind == "user" { "user-principal" } else { kind };
            name.map_or_else(|| format!("the default {kind}"), |name| format!("{kind} '{name}'"))
        });
        let quotas =
            quotas.iter().map(|(key, value)| format!("{key}={}", number_text::float64(*value)));
        outln!("Quota configs for {} are {}", join(names, ", "), join(quotas, ", "))?;
    }
    if let [("user", MATCH_EXACT | MATCH_ANY, name)] = components(parts)[..] {
        for (user, credentials) in admin.describe_scram_credentials(name.as_slice()).await? {
            let credentials = credentials
                .iter()
                .map(|(hash, count)| format!("{}=iterations={count}", hash.mechanism().name()));
            outln!(
                "SCRAM credential configs for user-principal '{user}' are {}",
                join(credentials, ", ")
            )?;
        }
    }
    Ok(())
}

pub(super) async fn alter(admin: &Admin, parts: &[Part], changes: &Changes) -> anyhow::Result<()> {
    let components = components(parts);
    if changes.keys().any(|key| key.starts_with("SCRAM-")) {
        let [("user", _, Some(user))] = components[..] else {
            anyhow::bail!("SCRAM credentials apply only to a single named user");
        };
        return alter_credentials(admin, user, changes).await;
    }
    let entity = Entity::from_parts(components.into_iter().map(|(kind, _, name)| (kind, name)))?;
    let mut quotas = BTreeMap::new();
    for (key, value) in changes {
        if value.is_none() {
            let current = admin.describe_quotas(&Filter::exactly(&entity)).await?;
            ensure!(
                current.values().any(|set| set.contains_key(key)),
                "cannot delete the quota {key}: it is not set"
            );
        }
        let value = value.as_deref().map(str::parse).transpose();
        quotas.insert(
            key.clone(),
            value.with_context(|| format!("invalid value for the quota {key}"))?,
        );
    }
    Ok(admin.alter_quotas(&entity, &quotas).await?)
}

/// Validates all changes, then applies them one by one: a request may alter a user only once.
async fn alter_credentials(admin: &Admin, user: &str, changes: &Changes) -> anyhow::Result<()> {
    let mut validated = Vec::new();
    for (key, value) in changes {
        let hash = Mechanism::named(key).and_then(Mechanism::scram_hash);
        let hash = hash.with_context(|| {
            format!("{key} is not a SCRAM mechanism; change quotas in a separate command")
        })?;
        if value.is_none() {
            let current = admin.describe_scram_credentials(&[user]).await?;
            ensure!(
                current.values().any(|set| set.contains_key(&hash)),
                "user '{user}' has no {key} credential"
            );
        }
        let invalid =
            || format!("expected {key}=[iterations=N,password=TEXT], with N in {ITERATIONS:?}");
        validated.push((
            hash,
            value
                .as_deref()
                .map(|text| parse_credential(text).with_context(invalid))
                .transpose()?,
        ));
    }
    for (hash, credential) in validated {
        if let Some((iterations, password)) = credential {
            let salt = ring::rand::generate::<[u8; 32]>(&SystemRandom::new())
                .map_err(|_| anyhow!("cannot generate a random salt"))?;
            admin.upsert_scram_credential(user, hash, iterations, &salt.expose(), password).await?;
        } else {
            admin.delete_scram_credential(user, hash).await?;
        }
    }
    Ok(())
}
