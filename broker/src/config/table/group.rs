//! Group configs. Their defaults are the broker configs prefixed with `group.`.

use crate::config::def::ConfigDef;
use crate::config::def::Kind::Int;
use crate::config::def::Update::ClusterWide;
use crate::config::def::Valid::AtLeast;

#[rustfmt::skip]
pub(super) const CONFIGS: &[ConfigDef] = &[
    ConfigDef {
        name: "consumer.assignment.interval.ms",
        kind: Int,
        default: Some("1000"),
        valid: AtLeast(0),
        update: ClusterWide,
        doc: "The interval between assignment updates for a consumer group.",
    },
    ConfigDef {
        name: "consumer.heartbeat.interval.ms",
        kind: Int,
        default: Some("5000"),
        valid: AtLeast(1),
        update: ClusterWide,
        doc: "The heartbeat interval given to the members of a consumer group.",
    },
    ConfigDef {
        name: "consumer.session.timeout.ms",
        kind: Int,
        default: Some("45000"),
        valid: AtLeast(1),
        update: ClusterWide,
        doc: "The timeout to detect client failures when using the consumer group protocol.",
    },
    ConfigDef {
        name: "streams.assignment.interval.ms",
        kind: Int,
        default: Some("1000"),
        valid: AtLeast(0),
        update: ClusterWide,
        doc: "How long a new assignment of a streams group waits after the last one, for more changes.",
    },
    ConfigDef {
        name: "streams.heartbeat.interval.ms",
        kind: Int,
        default: Some("5000"),
        valid: AtLeast(1),
        update: ClusterWide,
        doc: "How often the members of a streams group send heartbeats.",
    },
    ConfigDef {
        name: "streams.initial.rebalance.delay.ms",
        kind: Int,
        default: Some("3000"),
        valid: AtLeast(0),
        update: ClusterWide,
        doc: "How long the first member of an empty streams group waits for others before tasks are assigned.",
    },
    ConfigDef {
        name: "streams.num.standby.replicas",
        kind: Int,
        default: Some("0"),
        valid: AtLeast(0),
        update: ClusterWide,
        doc: "How many other processes keep a copy of the state of each task.",
    },
    ConfigDef {
        name: "streams.session.timeout.ms",
        kind: Int,
        default: Some("45000"),
        valid: AtLeast(1),
        update: ClusterWide,
        doc: "How long a member of a streams group may send no heartbeat before its tasks go to others.",
    },
];
