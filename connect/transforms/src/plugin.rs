//! The transformations and predicates as plugins.

use std::marker::PhantomData;
use std::sync::Arc;

use connect_api::config::{Config, ConfigDef, Parsed};
use connect_api::{
    DataError, Plugin, Predicate, PredicatePlugin, Transformation, TransformationPlugin,
};

use crate::debezium::{EventRouter, TableRouter};
use crate::predicates::{HasHeaderKey, RecordIsTombstone, TopicNameMatches};
use crate::side::{DataTransform, KeyValueTransformation, Side};
use crate::third_party::{
    ChangeTopicCase, ConditionFilter, ExtractTimestamp, ExtractTopic, MessageTimestampRouter,
    SetNull, TimestampNowField, TombstoneHandler,
};

pub(crate) trait FromConfig: Sized + Send + Sync + 'static {
    fn def() -> ConfigDef;

    /// Each key of `config` has already been validated individually.
    fn new(config: &Parsed) -> Result<Self, DataError>;
}

pub(crate) fn configure<T: FromConfig>(config: &Config) -> Result<T, DataError> {
    let (parsed, problems) = T::def().parse(config);
    match problems.into_iter().next() {
        Some(problem) => Err(DataError::new(problem.message)),
        None => T::new(&parsed),
    }
}

/// A plugin that operates on whole records.
struct RecordPlugin<T>(PhantomData<T>);

impl<T: FromConfig + Transformation> TransformationPlugin for RecordPlugin<T> {
    fn config_def(&self) -> ConfigDef {
        T::def()
    }

    fn make(&self, config: &Config) -> Result<Box<dyn Transformation>, DataError> {
        Ok(Box::new(configure::<T>(config)?))
    }
}

impl<T: FromConfig + Predicate> PredicatePlugin for RecordPlugin<T> {
    fn config_def(&self) -> ConfigDef {
        T::def()
    }

    fn make(&self, config: &Config) -> Result<Box<dyn Predicate>, DataError> {
        Ok(Box::new(configure::<T>(config)?))
    }
}

/// A plugin that operates on keys or values.
struct KeyValuePlugin<T>(Side, PhantomData<T>);

impl<T: FromConfig + DataTransform> TransformationPlugin for KeyValuePlugin<T> {
    fn config_def(&self) -> ConfigDef {
        T::def()
    }

    fn make(&self, config: &Config) -> Result<Box<dyn Transformation>, DataError> {
        Ok(Box::new(KeyValueTransformation { side: self.0, transform: configure::<T>(config)? }))
    }
}

macro_rules! class {
    ($($part:expr),+) => { concat!("org.apache.kafka.connect.transforms.", $($part),+) };
}

macro_rules! key_value_plugins {
    ($($module:ident::$name:ident),+ $(,)?) => {[$(
        Plugin::Transformation(
            class!(stringify!($name), "$Key"),
            Arc::new(KeyValuePlugin::<crate::$module::$name>(Side::Key, PhantomData)),
        ),
        Plugin::Transformation(
            class!(stringify!($name), "$Value"),
            Arc::new(KeyValuePlugin::<crate::$module::$name>(Side::Value, PhantomData)),
        ),
    )+]};
}

macro_rules! record_plugins {
    ($($module:ident::$name:ident),+ $(,)?) => {[$(
        Plugin::Transformation(
            class!(stringify!($name)),
            Arc::new(RecordPlugin::<crate::$module::$name>(PhantomData)),
        ),
    )+]};
}

macro_rules! predicates {
    ($($name:ident),+) => {[$(
        Plugin::Predicate(
            class!("predicates.", stringify!($name)),
            Arc::new(RecordPlugin::<$name>(PhantomData)),
        ),
    )+]};
}

/// Returns all transformations and predicates.
pub fn plugins() -> Vec<Plugin> {
    let key_value_plugins = key_value_plugins![
        cast::Cast,
        extract_field::ExtractField,
        flatten::Flatten,
        header_from::HeaderFrom,
        hoist_field::HoistField,
        insert_field::InsertField,
        mask_field::MaskField,
        replace_field::ReplaceField,
        set_schema_metadata::SetSchemaMetadata,
        timestamp_converter::TimestampConverter,
    ];
    let record_plugins = record_plugins![
        drop_headers::DropHeaders,
        filter::Filter,
        insert_header::InsertHeader,
        regex_router::RegexRouter,
        timestamp_router::TimestampRouter,
        value_to_key::ValueToKey,
    ];
    let predicates = predicates![HasHeaderKey, RecordIsTombstone, TopicNameMatches];
    let debezium = [
        Plugin::Transformation(
            "io.debezium.transforms.ByLogicalTableRouter",
            Arc::new(RecordPlugin::<TableRouter>(PhantomData)),
        ),
        Plugin::Transformation(
            "io.debezium.transforms.outbox.EventRouter",
            Arc::new(RecordPlugin::<EventRouter>(PhantomData)),
        ),
    ];
    key_value_plugins
        .into_iter()
        .chain(record_plugins)
        .chain(debezium)
        .chain(third_party())
        .chain(predicates)
        .collect()
}

macro_rules! package {
    ($package:literal: $($name:literal => $plugin:expr,)+) => {
        [$(Plugin::Transformation(concat!($package, ".", $name), Arc::new($plugin))),+]
    };
}

fn third_party() -> impl Iterator<Item = Plugin> {
    let confluent = package! { "io.confluent.connect.transforms":
        "Drop$Key" => KeyValuePlugin::<SetNull>(Side::Key, PhantomData),
        "Drop$Value" => KeyValuePlugin::<SetNull>(Side::Value, PhantomData),
        "ExtractTopic$Header" => ExtractTopic::Header,
        "ExtractTopic$Key" => ExtractTopic::Key,
        "ExtractTopic$Value" => ExtractTopic::Value,
        "Filter$Key" => RecordPlugin::<ConditionFilter<true>>(PhantomData),
        "Filter$Value" => RecordPlugin::<ConditionFilter<false>>(PhantomData),
        "MessageTimestampRouter" => RecordPlugin::<MessageTimestampRouter>(PhantomData),
        "TombstoneHandler" => RecordPlugin::<TombstoneHandler>(PhantomData),
    };
    let common = package! { "com.github.jcustenborder.kafka.connect.transform.common":
        "ChangeTopicCase" => RecordPlugin::<ChangeTopicCase>(PhantomData),
        "ExtractTimestamp$Key" => KeyValuePlugin::<ExtractTimestamp>(Side::Key, PhantomData),
        "ExtractTimestamp$Value" => KeyValuePlugin::<ExtractTimestamp>(Side::Value, PhantomData),
        "TimestampNowField$Key" => KeyValuePlugin::<TimestampNowField>(Side::Key, PhantomData),
        "TimestampNowField$Value" => KeyValuePlugin::<TimestampNowField>(Side::Value, PhantomData),
    };
    confluent.into_iter().chain(common)
}
