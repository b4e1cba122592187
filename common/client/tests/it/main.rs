//! Client tests against a real broker, a faulty network and a fake broker.

mod admin;
mod bad_broker;
mod cluster;
mod consumer;
mod cooperative;
mod copy;
mod fencing;
mod frozen_broker;
mod group;
mod heartbeats;
mod heartbeats_in_doubt;
mod lease;
mod lost_member;
mod producer;
mod protocols;
mod proxy;
mod rejected_join;
mod released;
mod restart;
mod secured;
mod share;
mod suspended;
mod topics;
mod transactions;
mod transactions_in_doubt;
mod transactions_interrupted;
