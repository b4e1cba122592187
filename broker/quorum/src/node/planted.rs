//! Deliberate table handling bugs that the simulation must detect.

use std::sync::Arc;

use super::QuorumNode;
use crate::image::MetadataImage;
use crate::table::Table;

/// An injected bug. Requires the `planted` feature and must be enabled by a test.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Planted {
    /// A snapshot leaves out the ACLs.
    SnapshotLacksAcls,
    /// A snapshot leaves out the SCRAM credentials.
    SnapshotLacksCredentials,
    /// A snapshot leaves out the delegation tokens.
    SnapshotLacksTokens,
    /// A snapshot leaves out the quotas.
    SnapshotLacksQuotas,
    /// Installing the leader's snapshot keeps rows that have since been removed.
    SnapshotKeepsRemovedRows,
    /// A node that is not the active controller does not replay the removal of a row.
    RemovalNotReplayed,
}

impl Planted {
    /// All injected bugs.
    pub const ALL: [Planted; 6] = [
        Planted::SnapshotLacksAcls,
        Planted::SnapshotLacksCredentials,
        Planted::SnapshotLacksTokens,
        Planted::SnapshotLacksQuotas,
        Planted::SnapshotKeepsRemovedRows,
        Planted::RemovalNotReplayed,
    ];
}

impl QuorumNode {
    /// Injects a table handling bug.
    pub fn plant_in_tables(&mut self, planted: Planted) {
        self.tables_planted = Some(planted);
    }

    /// Returns the image to write as a snapshot.
    pub(super) fn for_snapshot(&self, image: &Arc<MetadataImage>) -> Arc<MetadataImage> {
        let table = match self.tables_planted {
            Some(Planted::SnapshotLacksAcls) => Table::Acls,
            Some(Planted::SnapshotLacksCredentials) => Table::Credentials,
            Some(Planted::SnapshotLacksTokens) => Table::Tokens,
            Some(Planted::SnapshotLacksQuotas) => Table::Quotas,
            _ => return Arc::clone(image),
        };
        Arc::new(image.without(table))
    }

    /// Returns the image to install from the leader's snapshot.
    pub(super) fn as_installed(&self, image: MetadataImage) -> MetadataImage {
        match self.tables_planted {
            Some(Planted::SnapshotKeepsRemovedRows) => image.with_rows_of(self.images.committed()),
            _ => image,
        }
    }

    /// With [`Planted::RemovalNotReplayed`], the committed image keeps the rows of the one before
    /// it.
    pub(super) fn undo_removals(&mut self, before: &MetadataImage) {
        if self.tables_planted == Some(Planted::RemovalNotReplayed) && !self.is_active() {
            self.images.replace_committed(self.images.committed().with_rows_of(before));
        }
    }
}
