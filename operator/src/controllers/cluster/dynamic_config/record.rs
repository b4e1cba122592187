//! Tracks dynamic configs and plans their changes. No I/O.

use std::collections::BTreeMap;

use crds::Reason;
use serde::{Deserialize, Serialize};

use super::keys;
use crate::kubernetes::Health;
use crate::kubernetes::labels::Map;
use crate::workload::{hash, properties};

/// Maximum number of unconfirmed values remembered per key, in addition to the first.
const MAX_UNCONFIRMED_VALUES: usize = 8;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Record {
    /// Hash of the static keys at the last config restart.
    others: String,
    /// The dynamic keys at that restart. These values stay in the pod hashes.
    in_file: Map,
    /// Dynamic defaults that the spec asks for.
    #[serde(rename = "asked")]
    desired: Map,
    /// Values that the operator may have set. Any other value was set externally.
    own: BTreeMap<String, Vec<String>>,
}

/// Planned changes to the dynamic defaults.
#[derive(Debug)]
pub(super) struct Plan {
    /// `None` deletes.
    pub(super) changes: Vec<(String, Option<String>)>,
    /// Spec keys that were overridden externally.
    overridden: Vec<String>,
    /// The record once the changes are made.
    pub(super) next_record: Record,
}

impl Record {
    /// Computes the record for `config`. Without a previous record, as after an operator upgrade,
    /// all keys are in the file.
    pub(crate) fn next(before: Option<&Self>, config: &Map) -> Self {
        let (dynamic, others): (Map, Map) =
            config.clone().into_iter().partition(|(key, _)| keys::contains(key));
        let others = hash::of([properties::trimmed(&others).as_str()]);
        let is_running = |before: &&Self| {
            before.others == others && before.in_file.keys().all(|key| dynamic.contains_key(key))
        };
        // If brokers restart anyway, put all keys in the file, so that none is briefly missing.
        let in_file = before.filter(is_running).map_or(&dynamic, |before| &before.in_file).clone();
        let mut own = before.map_or_default(|before| before.own.clone());
        let mut desired = Map::new();
        for (key, value) in dynamic {
            if in_file.get(&key) == Some(&value) && !own.contains_key(&key) {
                continue;
            }
            let values = own.entry(key.clone()).or_default();
            let value = value.trim().to_owned();
            if !values.contains(&value) {
                if values.len() > MAX_UNCONFIRMED_VALUES {
                    values.remove(1);
                }
                values.push(value.clone());
            }
            desired.insert(key, value);
        }
        Self { others, in_file, desired, own }
    }

    /// Returns the part of `config` that goes in the brokers' file.
    pub(crate) fn file(&self, mut config: Map) -> Map {
        config.retain(|key, _| !keys::contains(key) || self.in_file.contains_key(key));
        config
    }

    /// Returns the part of `config` whose changes restart brokers.
    pub(crate) fn hashed(&self, config: &Map) -> Map {
        let mut config = self.file(config.clone());
        config.extend(self.in_file.clone());
        config
    }

    /// Returns the keys whose dynamic default changed.
    pub(crate) fn changed_since(&self, before: &Self) -> Vec<String> {
        let differs = |key: &&String| self.desired.get(*key) != before.desired.get(*key);
        self.own.keys().filter(differs).cloned().collect()
    }

    pub(crate) fn has_defaults(&self) -> bool {
        !self.own.is_empty()
    }

    pub(super) fn plan(&self, existing: &Map, may_delete: bool) -> Plan {
        let mut plan =
            Plan { changes: Vec::new(), overridden: Vec::new(), next_record: self.clone() };
        for (key, owned_values) in &self.own {
            let current = existing.get(key);
            let desired = self.desired.get(key);
            if desired.is_none() && !may_delete {
                continue;
            }
            if current.is_some_and(|current| !owned_values.contains(current)) {
                plan.overridden.extend(desired.map(|_| key.clone()));
            } else if current != desired {
                // The responding broker may lag, so forget the old value only after observing the
                // change.
                plan.changes.push((key.clone(), desired.cloned()));
                continue;
            }
            match desired {
                Some(desired) => plan.next_record.own.insert(key.clone(), vec![desired.clone()]),
                None => plan.next_record.own.remove(key),
            };
        }
        plan
    }
}

impl Plan {
    /// Returns the health status after the changes. A ready status is informational.
    pub(super) fn health(&self) -> Option<Health> {
        if !self.changes.is_empty() {
            return Some(Health::reconciling(Reason::Applying, "spec.config is being set"));
        }
        let keys = self.overridden.join(", ");
        let text = format!(
            "a cluster-wide default set outside the operator overrides spec.config: {keys}"
        );
        (!keys.is_empty()).then(|| Health::ready(text))
    }
}

#[cfg(test)]
mod tests;
