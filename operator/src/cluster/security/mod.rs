//! How a cluster is protected.

mod stage;

pub(crate) use self::stage::Stage;
