//! The connectors between real clusters: ours in this process or as processes, and Apache Kafka.

mod mirror {
    mod application;
    mod conformance;
    mod copying;
    mod delivery;
    mod forwarding;
    mod gauges;
    mod groups;
    mod large;
    mod loops;
    mod losses;
    mod migration;
    mod node;
    mod records;
    mod secured;
    mod site;
    mod source_group;
}
