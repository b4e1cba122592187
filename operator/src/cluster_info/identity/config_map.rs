//! The identity ConfigMap.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;

use super::super::ports::Ports;
use super::super::security_stage::Stage;
use super::{Identity, Recorded};
use crate::names::cluster as names;

const CLUSTER_ID: &str = "clusterId";
const VOTERS: &str = "voters";
/// Key that marks the cluster as bootstrapped. Read by broker containers.
pub(crate) const BOOTSTRAPPED: &str = "founded";
const METADATA_OFFSET: &str = "metadataOffset";
const CURRENT_VOTERS: &str = "votersNow";
const BROKERS: &str = "brokers";
const POOLS: &str = "pools";
const STRICT: &str = "strictMinimum";
const REPLICATED: &str = "replicated";
const LIMITED: &str = "limited";
const SECURITY: &str = "security";
const INTERNAL_PORT: &str = "internalPort";
const TRUE: &str = "true";

type Data = BTreeMap<String, String>;

impl Identity {
    /// Parses the ConfigMap. Returns `None` if the ID or initial voters are missing or invalid.
    pub(crate) fn read(config_map: &ConfigMap) -> Option<Self> {
        let data = config_map.data.as_ref()?;
        let cluster_id = data.get(CLUSTER_ID).filter(|id| is_id(id))?.clone();
        let voters = data.get(VOTERS).and_then(|text| ids(text)).filter(|ids| !ids.is_empty())?;
        let is_true = |key: &str| data.get(key).is_some_and(|value| value == TRUE);
        let list = |key: &str| data.get(key).and_then(|text| ids(text)).unwrap_or_default();
        let offset = data.get(METADATA_OFFSET).and_then(|text| text.parse().ok());
        let internal_port = data.get(INTERNAL_PORT).and_then(|text| text.trim().parse().ok());
        let recorded = Recorded {
            // Any value forbids bootstrapping, since the container treats an unknown one as an
            // error.
            bootstrapped: data.contains_key(BOOTSTRAPPED),
            metadata_offset: offset.unwrap_or(0),
            voters: list(CURRENT_VOTERS),
            brokers: list(BROKERS),
            members: data
                .get(POOLS)
                .and_then(|it| serde_json::from_str(it).ok())
                .unwrap_or_default(),
            enforces_min_isr: is_true(STRICT),
            replicated: is_true(REPLICATED),
            has_throttle: is_true(LIMITED),
            security: data.get(SECURITY).map(|text| Stage::read(text)),
            ports: internal_port.map_or_default(Ports::from_internal),
        };
        Some(Self { cluster_id, voters, recorded })
    }

    fn data(&self) -> Data {
        let recorded = &self.recorded;
        let entries = [
            (CLUSTER_ID, Some(self.cluster_id.clone())),
            (VOTERS, Some(text(&self.voters))),
            (BOOTSTRAPPED, recorded.bootstrapped.then(|| TRUE.to_owned())),
            (
                METADATA_OFFSET,
                (recorded.metadata_offset > 0).then(|| recorded.metadata_offset.to_string()),
            ),
            (CURRENT_VOTERS, Some(text(&recorded.voters)).filter(|text| !text.is_empty())),
            (BROKERS, Some(text(&recorded.brokers)).filter(|text| !text.is_empty())),
            (
                POOLS,
                if recorded.members.is_empty() {
                    None
                } else {
                    serde_json::to_string(&recorded.members).ok()
                },
            ),
            (STRICT, recorded.enforces_min_isr.then(|| TRUE.to_owned())),
            (REPLICATED, recorded.replicated.then(|| TRUE.to_owned())),
            (LIMITED, recorded.has_throttle.then(|| TRUE.to_owned())),
            (SECURITY, recorded.security.map(Stage::text)),
            (
                INTERNAL_PORT,
                (recorded.ports != Ports::Standard).then(|| recorded.ports.internal().to_string()),
            ),
        ];
        entries.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
    }

    /// Builds the ConfigMap. It has no owner, so it outlives the Cluster.
    pub(crate) fn config_map(&self, cluster: &str, namespace: &str) -> ConfigMap {
        ConfigMap {
            metadata: names::labels(cluster).meta(names::identity(cluster), namespace, None),
            data: Some(self.data()),
            ..Default::default()
        }
    }

    /// Returns the keys to set or remove to bring `config_map` up to date.
    pub(crate) fn changes(&self, config_map: &ConfigMap) -> BTreeMap<String, Option<String>> {
        let desired = self.data();
        let empty = Data::new();
        let existing = config_map.data.as_ref().unwrap_or(&empty);
        let mutable_keys = [
            BOOTSTRAPPED,
            METADATA_OFFSET,
            CURRENT_VOTERS,
            BROKERS,
            POOLS,
            STRICT,
            REPLICATED,
            LIMITED,
            SECURITY,
            INTERNAL_PORT,
        ];
        let removed = mutable_keys.into_iter().filter(|key| existing.contains_key(*key));
        let removed = removed.filter(|key| !desired.contains_key(*key));
        let mut changes: BTreeMap<String, Option<String>> =
            removed.map(|key| (key.to_owned(), None)).collect();
        let updated = desired.into_iter().filter(|(key, value)| existing.get(key) != Some(value));
        changes.extend(updated.map(|(key, value)| (key, Some(value))));
        changes
    }
}

fn text(ids: &[i32]) -> String {
    let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
    ids.join(",")
}

fn ids(text: &str) -> Option<Vec<i32>> {
    text.split(',').map(|id| id.trim().parse().ok().filter(|id| *id >= 0)).collect()
}

/// The ID is passed as a process argument, so it must be a plain word.
fn is_id(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}
