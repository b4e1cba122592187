//! The identity ConfigMap.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;

use super::super::security_stage::Stage;
use super::{Identity, Noted};
use crate::names::cluster as names;

const CLUSTER_ID: &str = "clusterId";
const VOTERS: &str = "voters";
/// Key that marks the cluster as bootstrapped. Read by broker containers.
pub(crate) const FOUNDED: &str = "founded";
const METADATA_OFFSET: &str = "metadataOffset";
const VOTERS_NOW: &str = "votersNow";
const BROKERS: &str = "brokers";
const POOLS: &str = "pools";
const STRICT: &str = "strictMinimum";
const REPLICATED: &str = "replicated";
const LIMITED: &str = "limited";
const SECURITY: &str = "security";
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
        let noted = Noted {
            // Any value forbids bootstrapping, since the container treats an unknown one as an
            // error.
            founded: data.contains_key(FOUNDED),
            metadata_offset: offset.unwrap_or(0),
            voters: list(VOTERS_NOW),
            brokers: list(BROKERS),
            members: data
                .get(POOLS)
                .and_then(|it| serde_json::from_str(it).ok())
                .unwrap_or_default(),
            strict: is_true(STRICT),
            replicated: is_true(REPLICATED),
            limited: is_true(LIMITED),
            security: data.get(SECURITY).map(|text| Stage::read(text)),
        };
        Some(Self { cluster_id, voters, noted })
    }

    fn data(&self) -> Data {
        let noted = &self.noted;
        let all = [
            (CLUSTER_ID, Some(self.cluster_id.clone())),
            (VOTERS, Some(text(&self.voters))),
            (FOUNDED, noted.founded.then(|| TRUE.to_owned())),
            (
                METADATA_OFFSET,
                (noted.metadata_offset > 0).then(|| noted.metadata_offset.to_string()),
            ),
            (VOTERS_NOW, Some(text(&noted.voters)).filter(|text| !text.is_empty())),
            (BROKERS, Some(text(&noted.brokers)).filter(|text| !text.is_empty())),
            (
                POOLS,
                serde_json::to_string(&noted.members).ok().filter(|_| !noted.members.is_empty()),
            ),
            (STRICT, noted.strict.then(|| TRUE.to_owned())),
            (REPLICATED, noted.replicated.then(|| TRUE.to_owned())),
            (LIMITED, noted.limited.then(|| TRUE.to_owned())),
            (SECURITY, noted.security.map(Stage::text)),
        ];
        all.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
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
        let (wanted, none) = (self.data(), Data::new());
        let there = config_map.data.as_ref().unwrap_or(&none);
        let own = [
            FOUNDED,
            METADATA_OFFSET,
            VOTERS_NOW,
            BROKERS,
            POOLS,
            STRICT,
            REPLICATED,
            LIMITED,
            SECURITY,
        ];
        let gone = own.into_iter().filter(|key| there.contains_key(*key));
        let gone = gone.filter(|key| !wanted.contains_key(*key));
        let mut changes: BTreeMap<String, Option<String>> =
            gone.map(|key| (key.to_owned(), None)).collect();
        let set = wanted.into_iter().filter(|(key, value)| there.get(key) != Some(value));
        changes.extend(set.map(|(key, value)| (key, Some(value))));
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
