//! Bugs made on purpose in how a node keeps the rows of tables, to see that the simulation finds them.

use std::sync::Arc;

use super::QuorumNode;
use crate::image::MetadataImage;
use crate::table::Table;

/// A known way to be wrong. Only there with the feature `planted`, and only when a test asks for it.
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
    /// A node that takes its leader's snapshot keeps the rows that were removed meanwhile.
    SnapshotKeepsRemovedRows,
    /// A node that is not the active controller does not replay the removal of a row.
    RemovalNotReplayed,
}

impl Planted {
    /// All of them.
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
    /// Makes a known mistake with the rows of tables from here on.
    pub fn plant_in_tables(&mut self, planted: Planted) {
        self.tables_planted = Some(planted);
    }

    /// What a snapshot of `image` holds.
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

    /// What the node takes from its leader's snapshot.
    pub(super) fn as_installed(&self, image: MetadataImage) -> MetadataImage {
        match self.tables_planted {
            Some(Planted::SnapshotKeepsRemovedRows) => image.with_rows_of(self.images.committed()),
            _ => image,
        }
    }

    /// With [`Planted::RemovalNotReplayed`], the committed image keeps the rows of the one before it.
    pub(super) fn undo_removals(&mut self, before: &MetadataImage) {
        if self.tables_planted == Some(Planted::RemovalNotReplayed) && !self.is_active() {
            self.images.replace_committed(self.images.committed().with_rows_of(before));
        }
    }
}
