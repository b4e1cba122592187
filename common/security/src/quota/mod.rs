//! Quotas of clients, with Kafka's semantics.
//!
//! | type | purpose |
//! |---|---|
//! | [`Entity`] | subject of a quota |
//! | [`Kind`], [`Limits`] | quota types and values |
//! | [`Filter`] | which entities DescribeClientQuotas asks for |
//! | [`Quotas`] | all quotas of a cluster, and which of them applies to a client |
//! | [`Rate`], [`Bucket`] | a client's usage and throttle time |
//! | [`Meters`] | a bounded number of those, for any number of clients |

mod bucket;
mod entity;
mod error;
mod filter;
mod limits;
mod meters;
mod quotas;
mod rate;

pub use bucket::Bucket;
pub use entity::{Entity, EntityType, Name};
pub use error::QuotaError;
pub use filter::{Filter, Match};
pub use limits::{Kind, Limits};
pub use meters::{Meter, Meters, Windows};
pub use quotas::{Owner, Quota, Quotas};
pub use rate::Rate;
