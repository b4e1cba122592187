/// A level of `transaction.version`, either finalized in the cluster or used by a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct TransactionVersion(pub i16);

impl TransactionVersion {
    /// For a client, the protocol before KIP-890. For a cluster, transactions are disabled.
    pub const V0: Self = Self(0);
    /// The cluster has transactions, which work as before KIP-890.
    pub const V1: Self = Self(1);
    /// The end of a transaction raises the producer's epoch, and partitions are added by their
    /// leaders.
    pub const V2: Self = Self(2);

    /// Returns the transaction version implied by an EndTxn API version.
    pub fn of_end_txn(api_version: i16) -> Self {
        if api_version > 4 { Self::V2 } else { Self::V0 }
    }

    /// Returns the transaction version implied by an AddPartitionsToTxn API version.
    pub fn of_add_partitions(api_version: i16) -> Self {
        if api_version > 3 { Self::V2 } else { Self::V0 }
    }

    /// Returns whether ending a transaction bumps the producer epoch.
    pub fn raises_epoch(self) -> bool {
        self >= Self::V2
    }
}
