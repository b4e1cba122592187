//! Statistics of a run.

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Report {
    /// Acknowledged batches and offset commits.
    pub acknowledged: u32,
    /// Transactions that were committed.
    pub transactions: u32,
    /// Assignments sent to group members.
    pub assignments: u32,
    /// Partition moves between members of new-protocol groups.
    pub moves: u32,
    /// Partition leader elections.
    pub elections: u32,
    /// Controllers elected.
    pub controllers: u32,
    /// Machine crashes.
    pub deaths: u32,
    /// Controlled broker shutdowns.
    pub stops: u32,
    pub lost_disks: u32,
    /// Disks too full to append a record.
    pub full_disks: u32,
    /// Partition directories removed while their brokers were down.
    pub removed_folders: u32,
    /// Disks restored from old backups.
    pub old_disks: u32,
    pub deleted_topics: u32,
    pub added_partitions: u32,
    /// Times a replica was throttled.
    pub held_back: u32,
    /// Groups of segments that were compacted.
    pub compacted: u32,
    pub truncations: u32,
    /// Requested reassignments.
    pub reassignments: u32,
    /// Elections of a leader that lacked committed records.
    pub unclean_elections: u32,
    /// Changes of `min.insync.replicas`.
    pub minimums: u32,
    pub unregistered: u32,
    /// Messages that arrived.
    pub messages: u64,
    pub simulated_ms: u64,
}

impl Report {
    pub fn add(&mut self, other: &Report) {
        self.acknowledged += other.acknowledged;
        self.transactions += other.transactions;
        self.assignments += other.assignments;
        self.moves += other.moves;
        self.elections += other.elections;
        self.controllers += other.controllers;
        self.deaths += other.deaths;
        self.stops += other.stops;
        self.lost_disks += other.lost_disks;
        self.full_disks += other.full_disks;
        self.removed_folders += other.removed_folders;
        self.old_disks += other.old_disks;
        self.deleted_topics += other.deleted_topics;
        self.added_partitions += other.added_partitions;
        self.held_back += other.held_back;
        self.compacted += other.compacted;
        self.truncations += other.truncations;
        self.reassignments += other.reassignments;
        self.unclean_elections += other.unclean_elections;
        self.minimums += other.minimums;
        self.unregistered += other.unregistered;
        self.messages += other.messages;
        self.simulated_ms += other.simulated_ms;
    }
}
