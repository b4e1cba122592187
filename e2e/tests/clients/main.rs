//! Other people's clients, unmodified, against the broker: librdkafka (kcat and confluent-kafka), Kafka's own Java clients, tools, Streams
//! and Connect, and kafka-python.

mod admin_tools;
mod client;
mod connect;
mod consumer_groups;
mod controllers;
mod every_client;
mod java;
mod kcat;
mod python;
mod security;
mod shared_group;
mod streams;
mod three_brokers;
mod transaction_records;
mod transaction_tools;
mod transactions;
