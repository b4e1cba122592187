//! Transformations with `$Key` and `$Value` variants.

use connect_api::{ConnectRecord, DataError, SchemaAndValue, Transformation};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Side {
    Key,
    Value,
}

impl Side {
    fn select(self, record: &mut ConnectRecord) -> &mut SchemaAndValue {
        match self {
            Side::Key => &mut record.key,
            Side::Value => &mut record.value,
        }
    }
}

/// The record that a key or value was taken out of.
pub(crate) struct RecordContext {
    pub record: ConnectRecord,
    /// The Kafka offset of a sink record.
    pub offset: Option<i64>,
}

pub(crate) trait DataTransform: Send + Sync + std::fmt::Debug {
    fn transform(
        &self,
        data: SchemaAndValue,
        context: &mut RecordContext,
    ) -> Result<SchemaAndValue, DataError>;
}

#[derive(Debug)]
pub(crate) struct KeyValueTransformation<C> {
    pub side: Side,
    pub transform: C,
}

impl<C: DataTransform> Transformation for KeyValueTransformation<C> {
    fn apply(
        &self,
        mut record: ConnectRecord,
        offset: Option<i64>,
    ) -> Result<Option<ConnectRecord>, DataError> {
        let data = std::mem::take(self.side.select(&mut record));
        let mut context = RecordContext { record, offset };
        let changed = self.transform.transform(data, &mut context)?;
        *self.side.select(&mut context.record) = changed;
        Ok(Some(context.record))
    }
}
