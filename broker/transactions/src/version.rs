/// A level of the feature `transaction.version`: the one that is finalized in the cluster, or the one that a client works by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct TransactionVersion(pub i16);

impl TransactionVersion {
    /// Of a client: as before KIP-890. Of a cluster: there are no transactions.
    pub const V0: Self = Self(0);
    /// The cluster has transactions, which work as before KIP-890.
    pub const V1: Self = Self(1);
    /// The end of a transaction raises the producer's epoch, and partitions are added by their leaders.
    pub const V2: Self = Self(2);

    /// What a client works by that sends EndTxn in this version.
    pub fn of_end_txn(api_version: i16) -> Self {
        if api_version > 4 { Self::V2 } else { Self::V0 }
    }

    /// What a client works by for which AddPartitionsToTxn comes in this version.
    pub fn of_add_partitions(api_version: i16) -> Self {
        if api_version > 3 { Self::V2 } else { Self::V0 }
    }

    /// Whether the end of a transaction raises the producer's epoch.
    pub fn raises_epoch(self) -> bool {
        self >= Self::V2
    }
}
