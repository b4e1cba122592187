//! `StreamsApp`: a Kafka Streams application described in YAML, with CEL expressions.
//!
//! [`resource`] defines the kind, and [`app_spec`] defines the topology. The Streams worker reads
//! the spec as JSON. Except for the status, the types in this module and in [`input`],
//! [`pipeline`], [`step`] and [`test`](mod@test) are the release 0.1 types.

pub(crate) mod kind;
pub mod resource;
mod status;

#[allow(deprecated)]
pub use crate::compat::streams_app::{
    AppTest, Pipeline, Processing, Sink, Source, Step, StreamsApp, StreamsAppSpec, Table,
    TestInput, TestOutput, ValueType,
};
pub use app_spec::MAX_PARTS;
pub use status::{StreamsAppStatus, WorkerStatus};

pub mod input {
    #[allow(deprecated)]
    pub use crate::compat::streams_app::{Source, Table, ValueType};
}

pub mod pipeline {
    #[allow(deprecated)]
    pub use crate::compat::streams_app::{Pipeline, Sink};
}

pub mod step {
    #[allow(deprecated)]
    pub use crate::compat::streams_app::{
        Aggregate, Count, Filter, GroupBy, GroupByKey, Map, MapValues, Reduce, SelectKey, Step,
        ToStream, ToTable,
    };
}

pub mod test {
    #[allow(deprecated)]
    pub use crate::compat::streams_app::{AppTest, TestInput, TestOutput};
}
