//! Previews a Cluster edit: which brokers are added, removed and restarted, and how much data
//! moves.
//!
//! Reuses the reconciler's [`dereference`] and [`validate`]. [`change`] compares their results,
//! [`impact`] asks the brokers about the data impact, and [`warnings`] formats it. There are no
//! side effects.

mod change;
mod impact;
mod warnings;

use std::time::Duration;

use crds::cluster::resource::Cluster;
use kube::{Client, ResourceExt as _};

use super::dereference::dereference;
use super::dynamic_config::{self, Record};
use super::preflight;
use super::security::check_upgrade;
use super::validate::{Wanted, validate};
use crate::clients::access;
use crate::clients::kafka::KafkaClients;
use crate::config::extensions::BrokerConfigCheck;
use crate::kubernetes::api::ApiFailure;
use crate::pki::authority::Authority;

/// Total timeout for broker queries, after which the preview omits them. It is short because the
/// API server retries admission after concurrent writes, such as status updates in a rolling
/// update, up to five times in 30 seconds.
const BROKERS_TIMEOUT: Duration = Duration::from_secs(1);

/// Previews an edit to a running cluster, given the new object and the changed fields.
///
/// # Errors
/// If the live state cannot be read.
pub(crate) async fn foresee(
    (client, http, kafka): (&Client, &reqwest::Client, &KafkaClients),
    default_image: &str,
    check: Option<BrokerConfigCheck>,
    object: &Cluster,
    edited: &[String],
) -> Result<Vec<String>, ApiFailure> {
    let live = dereference(object, client).await?;
    if live.sets.is_empty() {
        return Ok(Vec::new());
    }
    if object.spec.hibernate {
        let text =
            "the cluster would hibernate: all brokers stop, and other edits wait until it wakes";
        return Ok(vec![text.to_owned()]);
    }
    let random_id = protocol::Uuid::from_random(fastrand::u128(..)).to_string();
    let wanted = validate(object, &live, default_image, &random_id);
    let wanted = match wanted.and_then(|wanted| check_upgrade(wanted, &live)) {
        // Removing brokers eventually changes the configuration of the rest.
        Ok(wanted) => Wanted {
            config: wanted.config_later.clone(),
            run_time: Record::next(Some(&wanted.run_time), &wanted.config_later),
            security: wanted.security.at_goal(),
            ..wanted
        },
        Err(verdict) => return Ok(vec![warnings::stuck(verdict.message())]),
    };
    if let Some(verdict) = preflight::config(client, check, default_image, (&wanted, &live)).await?
    {
        return Ok(vec![warnings::stuck(verdict.message())]);
    }
    let change = change::change(&wanted, &live);
    let (name, namespace) = (object.name_any(), object.namespace().unwrap_or_default());
    let parts = (live.sets.as_slice(), live.pods.as_slice(), live.identity.as_ref());
    let authority = live.authority.as_ref().and_then(Authority::of_secret);
    let login = (authority.as_ref(), access::is_tls(live.identity.as_ref()));
    let brokers = access::brokers((http, kafka), (&name, &namespace), parts, login);
    let asked = tokio::time::timeout(BROKERS_TIMEOUT, impact::ask(&change, &brokers)).await;
    let toll = asked.unwrap_or_else(|_| impact::none_reported(BROKERS_TIMEOUT));
    let set = wanted.run_time.changed_since(&dynamic_config::read(&live).unwrap_or_default());
    let mut sentences = warnings::sentences(&change, &toll, edited);
    sentences.extend(warnings::at_run_time(&change, &set));
    Ok(sentences)
}

#[cfg(test)]
mod tests;
