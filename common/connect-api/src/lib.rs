//! Connect plugin interfaces and their data model.
//!
//! Plugins see only [`ConnectRecord`]s, their configuration and a context, not Kafka's protocol,
//! the worker or REST.
//!
//! * [`connector`], [`source`], [`sink`]: connectors and their tasks.
//! * [`transaction`]: exactly-once delivery by sources.
//! * [`data_problem`]: reports of lost, skipped or altered records.
//! * [`converter`]: serialization of Connect's data model.
//! * [`transformation`]: single message transforms and predicates.
//! * [`provider`]: externalized configuration values.
//! * [`config`]: definitions of configuration keys, and their validation.
//! * [`schema`], [`value`], [`logical`], [`record`]: Connect's data model.
//! * [`TimeType`]: the meaning and unit of every named date and time type.
//! * [`calendar`]: conversion between counts since 1970 and dates.
//! * [`number_text`], [`base64`]: numbers and bytes as text, as Java writes them.
//! * [`json`]: values as JSON.
//! * [`HostPolicy`]: the hosts that HTTP connectors may reach.
//! * [`Plugin`]: plugin registration.
//!
//! # Examples
//!
//! A transformation that drops records without a timestamp:
//!
//! ```
//! use connect_api::{ConnectRecord, DataError, Transformation};
//!
//! #[derive(Debug)]
//! struct RequireTimestamp;
//!
//! impl Transformation for RequireTimestamp {
//!     fn apply(
//!         &self,
//!         record: ConnectRecord,
//!         _offset: Option<i64>,
//!     ) -> Result<Option<ConnectRecord>, DataError> {
//!         Ok(record.timestamp_ms.is_some().then_some(record))
//!     }
//! }
//!
//! assert!(RequireTimestamp.apply(ConnectRecord::default(), None).unwrap().is_none());
//! ```

pub mod base64;
pub mod calendar;
pub mod config;
pub mod connector;
pub mod converter;
pub mod data_problem;
pub mod error;
mod host_policy;
pub mod json;
pub mod logical;
pub mod logical_text;
pub mod number_text;
mod plugin;
pub mod provider;
pub mod record;
pub mod schema;
pub mod sink;
pub mod source;
mod source_batch;
mod time_type;
mod topic_history;
mod topic_writer;
pub mod transaction;
pub mod transformation;
pub mod value;

pub use connector::{Connector, ConnectorContext, TaskRequest, Uses};
pub use converter::{Converter, ConverterPlugin, HeaderConverter, Role};
pub use error::{ConnectError, DataError};
pub use host_policy::{HostPolicy, InvalidHostRule};
pub use plugin::Plugin;
pub use provider::{ConfigProvider, ConfigProviderPlugin};
pub use record::{
    ConnectRecord, Header, OffsetMap, RawRecord, SinkRecord, SourceRecord, TopicPartition,
    canonical,
};
pub use schema::{Field, Schema, SchemaBuilder, Type};
pub use sink::{
    ErrantRecordReporter, OpenedPartition, SinkConnector, SinkOffsets, SinkTask, SinkTaskContext,
};
pub use source::{Gauge, OffsetReader, SourceConnector, SourceTask, SourceTaskContext};
pub use source_batch::{SourceBatch, SourceOffsets};
pub use time_type::{TimeKind, TimeType, TimeUnit};
pub use topic_history::TopicHistory;
pub use topic_writer::TopicWriter;
pub use transaction::{
    ExactlyOnceSupport, TransactionContext, TransactionEnd, TransactionRequests,
};
pub use transformation::{Predicate, PredicatePlugin, Transformation, TransformationPlugin};
pub use value::{SchemaAndValue, Struct, Value};
