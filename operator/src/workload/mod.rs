//! Shared building blocks for broker and worker pods.

mod config_versions;
pub(crate) mod credentials;
pub(crate) mod hash;
mod image;
pub(crate) mod maintenance;
pub(crate) mod partition;
pub(crate) mod platform;
mod pods;
pub(crate) mod properties;
mod quantity;
mod schedule;
mod service;
mod set;
mod settings;
mod template;

pub(crate) use config_versions::ConfigVersions;
pub(crate) use image::{IMAGE_SOURCE, Image, live_claims};
pub(crate) use pods::{
    PodState, first_failure, has_started, is_being_evicted, is_node_lost, is_node_unreachable,
    is_stuck, is_unschedulable, main_container, pod_state, pods_health, ready_for, running_since,
};
pub(crate) use quantity::{
    Quantities, format_bytes, milli_units, normalized, same_quantities, same_resources, whole_units,
};
pub(crate) use service::{headless, service};
pub(crate) use set::{
    SetState, StatefulSetPlan, budget, claim, claim_of, is_observed, is_on_delete, is_updating,
    lacks_pods, replicas_of, set_state,
};
pub(crate) use settings::PodExtras;
pub(crate) use template::{
    PodPlan, Probes, adapt_to_third_party, config_hash_of, config_volume, empty_volume, field,
    keeps_legacy_template, labels_volume, mount, resources, template_annotation,
    template_config_hash, variable,
};

/// User and group of every container, and owner of every volume.
pub(crate) const USER_ID: i64 = 65532;
pub(crate) const DATA_DIR: &str = "/var/lib/vltava";
pub(crate) const CONFIG_DIR: &str = "/etc/vltava";
/// The volume with the secret settings of a broker's archive.
pub(crate) const ARCHIVE_VOLUME: &str = "archive-secrets";
/// Port of a broker's or Streams worker's health, metrics and status.
pub(crate) const ADMIN_PORT: i32 = 9644;
pub(crate) const KAFKA_PORT: i32 = 9092;
pub(crate) const REST_PORT: i32 = 8083;
