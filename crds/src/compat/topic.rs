//! The list of internal topics whose length is part of its type.

use crate::topic::INTERNAL_TOPICS;

/// The offsets topic and the transaction state topic, with their replication factor configs.
pub const CLUSTER_TOPICS: [(&str, &str); 2] = [INTERNAL_TOPICS[0], INTERNAL_TOPICS[1]];
