//! Front ends with the options, standard output and exit codes of Kafka's command-line tools.
//!
//! Scripts parse that output, so its wording and spacing are Kafka's, and
//! `e2e/tests/clients/kafka_tools` compares them. Usage errors and standard error are not compared.
//! Every option is either implemented or rejected by name.

mod acls;
mod api_versions;
mod cluster;
mod config_resource;
mod configs;
mod delegation_tokens;
mod delete_records;
mod dump_log;
mod features;
mod get_offsets;
mod groups;
mod jaas_file;
mod json_file;
mod leader_election;
mod log_dirs;
mod nodes;
mod pattern;
mod print;
mod quorum;
mod reassign;
mod records;
mod server_start;
mod settings;
mod storage;
mod syntax;
#[cfg(test)]
mod syntax_tests;
mod topics;
mod transactions;
mod usage;

use std::process::ExitCode;

use clap::Subcommand;

use self::records::{
    Layout, SchemaFormat, console_consumer, console_producer, consumer_perf, producer_perf,
    share_consumer,
};
pub(crate) use self::storage::saved_options::apply_format_options;
pub(crate) use self::usage::parse;

#[derive(Debug, Subcommand)]
pub(crate) enum Tool {
    #[command(name = "kafka-topics")]
    Topics(Box<topics::Options>),
    #[command(name = "kafka-console-producer")]
    ConsoleProducer(Box<console_producer::Options>),
    #[command(name = "kafka-console-consumer")]
    ConsoleConsumer(Box<console_consumer::Options>),
    #[command(name = "kafka-consumer-groups")]
    Groups(Box<groups::Options>),
    #[command(name = "kafka-configs")]
    Configs(Box<configs::Options>),
    #[command(name = "kafka-acls")]
    Acls(Box<acls::Options>),
    #[command(name = "kafka-reassign-partitions")]
    Reassign(Box<reassign::Options>),
    #[command(name = "kafka-get-offsets")]
    GetOffsets(Box<get_offsets::Options>),
    #[command(name = "kafka-delete-records")]
    DeleteRecords(Box<delete_records::Options>),
    #[command(name = "kafka-metadata-quorum")]
    Quorum(Box<quorum::Options>),
    #[command(name = "kafka-leader-election")]
    LeaderElection(Box<leader_election::Options>),
    #[command(name = "kafka-features")]
    Features(Box<features::Options>),
    #[command(name = "kafka-cluster")]
    Nodes(Box<nodes::Options>),
    #[command(name = "kafka-producer-perf-test")]
    ProducerPerf(Box<producer_perf::Options>),
    #[command(name = "kafka-consumer-perf-test")]
    ConsumerPerf(Box<consumer_perf::Options>),
    #[command(name = "kafka-broker-api-versions")]
    ApiVersions(Box<api_versions::Options>),
    #[command(name = "kafka-log-dirs")]
    LogDirs(Box<log_dirs::Options>),
    #[command(name = "kafka-transactions")]
    Transactions(Box<transactions::Options>),
    #[command(name = "kafka-streams-groups")]
    StreamsGroups(Box<groups::streams::Options>),
    #[command(name = "kafka-share-groups")]
    ShareGroups(Box<groups::share::Options>),
    #[command(name = "kafka-groups")]
    AllGroups(Box<groups::all::Options>),
    #[command(name = "kafka-console-share-consumer")]
    ShareConsumer(Box<share_consumer::Options>),
    #[command(name = "kafka-delegation-tokens")]
    DelegationTokens(Box<delegation_tokens::Options>),
    #[command(name = "kafka-dump-log")]
    DumpLog(Box<dump_log::Options>),
    #[command(name = "kafka-storage")]
    Storage(Box<storage::Options>),
    #[command(name = "kafka-server-start")]
    ServerStart(Box<server_start::Options>),
    /// Confluent's tool to produce Avro records from lines of JSON
    #[command(name = "kafka-avro-console-producer")]
    AvroProducer(Box<console_producer::Options>),
    /// Confluent's tool to print Avro records as JSON
    #[command(name = "kafka-avro-console-consumer")]
    AvroConsumer(Box<console_consumer::Options>),
    /// Confluent's tool to produce JSON Schema records from lines of JSON
    #[command(name = "kafka-json-schema-console-producer")]
    JsonSchemaProducer(Box<console_producer::Options>),
    /// Confluent's tool to print JSON Schema records as JSON
    #[command(name = "kafka-json-schema-console-consumer")]
    JsonSchemaConsumer(Box<console_consumer::Options>),
    /// Confluent's tool to produce Protobuf records from lines of JSON
    #[command(name = "kafka-protobuf-console-producer")]
    ProtobufProducer(Box<console_producer::Options>),
    /// Confluent's tool to print Protobuf records as JSON
    #[command(name = "kafka-protobuf-console-consumer")]
    ProtobufConsumer(Box<console_consumer::Options>),
}

pub(crate) async fn run(tool: Tool) -> anyhow::Result<ExitCode> {
    match tool {
        Tool::Topics(options) => topics::run(&options).await,
        Tool::ConsoleProducer(options) => console_producer::run(&options, None).await,
        Tool::ConsoleConsumer(options) => console_consumer::run(&options, Layout::Plain).await,
        Tool::Groups(options) => groups::run(&options).await,
        Tool::Configs(options) => configs::run(&options).await,
        Tool::Acls(options) => acls::run(&options).await,
        Tool::Reassign(options) => reassign::run(&options).await,
        Tool::GetOffsets(options) => get_offsets::run(&options).await,
        Tool::DeleteRecords(options) => delete_records::run(&options).await,
        Tool::Quorum(options) => quorum::run(&options).await,
        Tool::LeaderElection(options) => leader_election::run(&options).await,
        Tool::Features(options) => features::run(&options).await,
        Tool::Nodes(options) => nodes::run(&options).await,
        Tool::ProducerPerf(options) => producer_perf::run(&options).await,
        Tool::ConsumerPerf(options) => consumer_perf::run(&options).await,
        Tool::ApiVersions(options) => api_versions::run(&options).await,
        Tool::LogDirs(options) => log_dirs::run(&options).await,
        Tool::Transactions(options) => transactions::run(&options).await,
        Tool::StreamsGroups(options) => groups::streams::run(&options).await,
        Tool::ShareGroups(options) => groups::share::run(&options).await,
        Tool::AllGroups(options) => groups::all::run(&options).await,
        Tool::ShareConsumer(options) => share_consumer::run(&options).await,
        Tool::DelegationTokens(options) => delegation_tokens::run(&options).await,
        Tool::DumpLog(options) => dump_log::run(&options),
        Tool::Storage(options) => storage::run(&options),
        Tool::ServerStart(options) => server_start::run(*options).await,
        Tool::AvroProducer(options) => {
            console_producer::run(&options, Some(SchemaFormat::Avro)).await
        }
        Tool::JsonSchemaProducer(options) => {
            console_producer::run(&options, Some(SchemaFormat::JsonSchema)).await
        }
        Tool::ProtobufProducer(options) => {
            console_producer::run(&options, Some(SchemaFormat::Protobuf)).await
        }
        Tool::AvroConsumer(options)
        | Tool::JsonSchemaConsumer(options)
        | Tool::ProtobufConsumer(options) => console_consumer::run(&options, Layout::Schemas).await,
    }
}

#[cfg(test)]
fn seeded() -> proptest::test_runner::Config {
    proptest::test_runner::Config {
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        ..Default::default()
    }
}
