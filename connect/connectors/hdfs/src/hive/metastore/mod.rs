//! [`Metastore`]: the calls to Hive's metastore.

mod connection;

use self::connection::Connection;
use super::partition::{DATABASE, TABLE, VALUES};
use super::thrift::Struct;
use crate::error::SinkError;

pub(super) struct Metastore(Connection);

impl Metastore {
    pub(super) fn new(servers: Vec<String>) -> Metastore {
        Metastore(Connection::new(servers))
    }

    /// An idle connection holds a thread of the server, and may be dead when it is next needed.
    pub(super) fn disconnect(&mut self) {
        self.0.close();
    }

    pub(super) async fn has_database(&mut self, name: &str) -> Result<bool, SinkError> {
        const NO_SUCH_OBJECT: i16 = 1;
        Ok(self
            .0
            .call("get_database", Struct::default().with(1, name), NO_SUCH_OBJECT)
            .await?
            .is_ok())
    }

    pub(super) async fn table(
        &mut self,
        database: &str,
        name: &str,
    ) -> Result<Option<Struct>, SinkError> {
        const NO_SUCH_OBJECT: i16 = 2;
        let request = Struct::default().with(1, database).with(2, name);
        let result =
            self.0.call("get_table_req", Struct::default().with(1, request), NO_SUCH_OBJECT);
        Ok(result.await?.ok().map(|result| result.child(1)))
    }

    /// Does nothing if it exists.
    pub(super) async fn create_table(&mut self, table: Struct) -> Result<(), SinkError> {
        const ALREADY_EXISTS: i16 = 1;
        self.0
            .call("create_table", Struct::default().with(1, table), ALREADY_EXISTS)
            .await
            .map(drop)
    }

    /// Returns why the metastore does not allow the change, if it does not.
    pub(super) async fn alter_table(
        &mut self,
        database: &str,
        name: &str,
        table: Struct,
    ) -> Result<Option<String>, SinkError> {
        const INVALID_OPERATION: i16 = 1;
        let arguments = Struct::default().with(1, database).with(2, name).with(3, table);
        // With a cascade, the partitions get the columns too: Hive reads files by those of their
        // partition.
        let altered =
            self.0.call("alter_table_with_cascade", arguments.with(4, true), INVALID_OPERATION);
        Ok(altered.await?.err().map(|exception| exception.message))
    }

    /// Does nothing if it exists.
    pub(super) async fn add_partition(&mut self, partition: Struct) -> Result<(), SinkError> {
        const ALREADY_EXISTS: i16 = 2;
        self.0
            .call("add_partition", Struct::default().with(1, partition), ALREADY_EXISTS)
            .await
            .map(drop)
    }

    /// Fetches the stored version of `partition`, by its table and values.
    pub(super) async fn partition(
        &mut self,
        partition: &Struct,
    ) -> Result<Option<Struct>, SinkError> {
        const NO_SUCH_OBJECT: i16 = 2;
        let mut arguments = table_arguments(partition);
        arguments.0.extend(partition.0.get(&VALUES).map(|values| (3, values.clone())));
        Ok(self.0.call("get_partition", arguments, NO_SUCH_OBJECT).await?.ok())
    }

    pub(super) async fn alter_partition(&mut self, partition: Struct) -> Result<(), SinkError> {
        const NO_EXCEPTION: i16 = 0;
        let arguments = table_arguments(&partition).with(3, partition);
        self.0.call("alter_partition", arguments, NO_EXCEPTION).await.map(drop)
    }
}

/// The first two arguments of a call about a partition.
fn table_arguments(partition: &Struct) -> Struct {
    Struct::default().with(1, partition.text(DATABASE)).with(2, partition.text(TABLE))
}
