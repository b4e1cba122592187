//! [`Report`]: what happened in a run.

/// What a run did.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Report {
    /// Batches and groups' offsets that were acknowledged.
    pub acknowledged: u32,
    /// Transactions that were committed.
    pub transactions: u32,
    /// Assignments that members of groups were given.
    pub assignments: u32,
    /// Times that a partition went to another member of a group with the new protocol.
    pub moves: u32,
    /// Leaders that partitions have had.
    pub elections: u32,
    /// Controllers that there were.
    pub controllers: u32,
    /// Times that a machine died.
    pub deaths: u32,
    /// Times that a broker stopped as it should.
    pub stops: u32,
    /// Disks that were lost.
    pub lost_disks: u32,
    /// Disks that had no room for a record.
    pub full_disks: u32,
    /// Partitions' folders that were removed while their brokers were down.
    pub removed_folders: u32,
    /// Old copies of disks that were put back.
    pub old_disks: u32,
    /// Topics that were deleted.
    pub deleted_topics: u32,
    /// Partitions that were added to topics.
    pub added_partitions: u32,
    /// Times that a throttle held a replica back.
    pub held_back: u32,
    /// Groups of segments that were compacted.
    pub compacted: u32,
    /// Logs that were truncated.
    pub truncations: u32,
    /// Reassignments that were asked for.
    pub reassignments: u32,
    /// Partitions that were given a leader without all that was committed.
    pub unclean_elections: u32,
    /// Changes of `min.insync.replicas`.
    pub minimums: u32,
    /// Brokers that were unregistered.
    pub unregistered: u32,
    /// Messages that arrived.
    pub messages: u64,
    /// How long the run was by its own time.
    pub simulated_ms: u64,
}

impl Report {
    /// Adds another run's.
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
