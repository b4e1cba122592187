//! Fault scenarios under load. Short ones always run. The `kubernetes-long` feature
//! (`cargo xtask kubernetes --set long`) runs all of them at full length.

mod api_server_outage;
pub(crate) mod autoscaling;
#[cfg(feature = "kubernetes-long")]
mod bad_spec;
#[cfg(feature = "kubernetes-long")]
mod deleted_claim;
#[cfg(feature = "kubernetes-long")]
mod dns_cache;
#[cfg(feature = "kubernetes-long")]
mod grown;
mod hibernation;
#[cfg(feature = "kubernetes-long")]
mod lost_volume;
#[cfg(feature = "kubernetes-long")]
mod node_off;
#[cfg(feature = "kubernetes-long")]
mod operator_killed;
#[cfg(feature = "kubernetes-long")]
mod pods_killed;
mod pools;
#[cfg(feature = "kubernetes-long")]
mod rebalance;
#[cfg(feature = "kubernetes-long")]
mod renamed_topic;
mod reverted_scale_down;
#[cfg(feature = "kubernetes-long")]
mod rollout_restart;
#[cfg(feature = "kubernetes-long")]
mod upgrade;
#[cfg(feature = "kubernetes-long")]
mod volume_checks;
#[cfg(feature = "kubernetes-long")]
mod zone_roll;
