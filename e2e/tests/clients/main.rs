//! Compatibility tests with unmodified clients: librdkafka (kcat and confluent-kafka),
//! kafka-python, franz-go, kafka-go, sarama, KafkaJS, and Kafka's Java clients, tools, Streams and
//! Connect.

mod admin_tools;
mod client;
mod connect;
mod consumer_groups;
mod controllers;
mod driver;
mod every_client;
mod guides;
mod java;
mod kafka_tools;
mod kcat;
mod migrate;
mod queues;
mod security;
mod shared_group;
mod sql_queries;
mod streams;
mod three_brokers;
mod tiering;
mod transaction_records;
mod transaction_tools;
mod transactions;
