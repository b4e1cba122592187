//! The interfaces of a cluster's archive, without I/O.
//!
//! | module | purpose |
//! |---|---|
//! | [`store`] | the object store under an archive, which the cloud clients implement |
//! | [`admin`] | requests that take backups, start restores, change the [`Role`] and read the [`Status`] |
//! | [`topic_configs`] | the topic configs that restores and Connect set |

#![doc(hidden)]

pub mod admin;
mod location;
mod restore;
mod standby;
mod status;
pub mod store;
pub mod topic_configs;

pub use location::{LocationCheck, NewestPoint, Occupant, SettingNames};
pub use restore::{ALLOW_PARTIAL, RestoreRequest, Source, Target, TopicSelection};
pub use standby::{Copied, LaggingTopic, Promotion, Role, RoleChange, StandbyStatus};
pub use status::{
    FormerBackup, MAX_CLOCK_SKEW_MS, Phase, PointId, RECOVERY, RestoreStatus, Status,
};
pub use topic_configs::RETENTION_SUSPENDED;
