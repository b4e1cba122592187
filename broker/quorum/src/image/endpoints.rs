//! Broker listeners stored in [`crate::table::Table::Endpoints`].
//!
//! A broker with one listener needs no row. A row is valid for one broker epoch, because a
//! first-release controller registers and unregisters brokers without updating rows.

use std::collections::BTreeMap;

use protocol::Str;
use serde::{Deserialize, Serialize};

use super::BrokerImage;
use crate::record::MetadataRecord;
use crate::table::Table;

/// The advertised address of a broker listener.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Endpoint {
    /// The listener's name.
    pub listener: Str,
    /// The advertised host.
    pub host: Str,
    /// The advertised port.
    pub port: u16,
}

impl Endpoint {
    /// Creates an endpoint, copying the strings out of the request buffer.
    pub fn new(listener: &str, host: &str, port: u16) -> Self {
        Self { listener: Str::copy(listener), host: Str::copy(host), port }
    }
}

/// The value of a row; the key is the broker's id.
#[derive(Debug, Serialize, Deserialize)]
struct Row {
    broker_epoch: i64,
    /// Listener, host, port.
    endpoints: Vec<(String, String, u16)>,
}

/// The listeners of brokers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EndpointsImage {
    /// By broker, with the epoch of the registration.
    brokers: BTreeMap<i32, (i64, Vec<Endpoint>)>,
}

impl EndpointsImage {
    /// Returns the broker's endpoints. Empty if it has only one or was registered by a
    /// first-release controller.
    pub fn of(&self, broker: &BrokerImage) -> &[Endpoint] {
        match self.brokers.get(&broker.id) {
            Some((epoch, endpoints)) if *epoch == broker.epoch => endpoints,
            _ => &[],
        }
    }

    /// Looks up a listener in [`EndpointsImage::of`].
    pub fn get(&self, broker: &BrokerImage, listener: &str) -> Option<&Endpoint> {
        self.of(broker).iter().find(|endpoint| endpoint.listener == listener)
    }

    /// Returns the record that sets these endpoints, if they changed.
    pub(crate) fn change(
        &self,
        broker_id: i32,
        broker_epoch: i64,
        endpoints: &[Endpoint],
    ) -> Option<MetadataRecord> {
        if endpoints.len() <= 1 {
            return self.removal(broker_id);
        }
        let current = self.brokers.get(&broker_id);
        let is_same = current
            .is_some_and(|(epoch, registered)| *epoch == broker_epoch && registered == endpoints);
        (!is_same).then(|| record(broker_id, broker_epoch, endpoints))
    }

    /// The record that removes a broker's row, if it has one.
    pub(crate) fn removal(&self, broker_id: i32) -> Option<MetadataRecord> {
        let has_row = self.brokers.contains_key(&broker_id);
        has_row.then(|| Table::Endpoints.remove(broker_id.to_string()))
    }

    pub(super) fn apply(&mut self, key: &str, value: Option<&str>) {
        let Ok(broker_id) = key.parse() else { return };
        let Some(row) = value.and_then(Table::read::<Row>) else {
            self.brokers.remove(&broker_id);
            return;
        };
        let endpoints = row.endpoints.iter();
        let endpoints =
            endpoints.map(|(listener, host, port)| Endpoint::new(listener, host, *port));
        self.brokers.insert(broker_id, (row.broker_epoch, endpoints.collect()));
    }

    pub(super) fn to_records(&self, records: &mut Vec<MetadataRecord>) {
        let rows = self.brokers.iter();
        records.extend(rows.map(|(id, (epoch, endpoints))| record(*id, *epoch, endpoints)));
    }
}

fn record(broker_id: i32, broker_epoch: i64, endpoints: &[Endpoint]) -> MetadataRecord {
    let endpoints = endpoints.iter();
    let endpoints = endpoints
        .map(|endpoint| (endpoint.listener.to_string(), endpoint.host.to_string(), endpoint.port));
    let row = Row { broker_epoch, endpoints: endpoints.collect() };
    Table::Endpoints.set(broker_id.to_string(), &row)
}
