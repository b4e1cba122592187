//! The parts of the image that are kept as rows of a [`Table`].

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;

use super::{
    AclsImage, ConfigMap, CredentialsImage, EndpointsImage, MetadataImage, QuotasImage, TokensImage,
};
use crate::record::MetadataRecord;
use crate::table::Table;

/// Images share each table until it changes.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Tables {
    endpoints: Arc<EndpointsImage>,
    acls: Arc<AclsImage>,
    credentials: Arc<CredentialsImage>,
    tokens: Arc<TokensImage>,
    quotas: Arc<QuotasImage>,
    client_metrics: Arc<BTreeMap<String, ConfigMap>>,
    archive: Arc<BTreeMap<String, Value>>,
}

impl Tables {
    pub(super) fn apply(&mut self, table: Table, key: &str, value: Option<&str>) {
        match table {
            Table::Endpoints => Arc::make_mut(&mut self.endpoints).apply(key, value),
            Table::Acls => Arc::make_mut(&mut self.acls).apply(key, value),
            Table::Credentials => Arc::make_mut(&mut self.credentials).apply(key, value),
            Table::Tokens => Arc::make_mut(&mut self.tokens).apply(key, value),
            Table::Quotas => Arc::make_mut(&mut self.quotas).apply(key, value),
            Table::ClientMetrics => {
                let all = Arc::make_mut(&mut self.client_metrics);
                match value.and_then(Table::read) {
                    Some(configs) => all.insert(key.to_owned(), configs),
                    None => all.remove(key),
                };
            }
            Table::Archive => {
                let rows = Arc::make_mut(&mut self.archive);
                match value.and_then(Table::read) {
                    Some(row) => rows.insert(key.to_owned(), row),
                    None => rows.remove(key),
                };
            }
        }
    }

    pub(super) fn to_records(&self, records: &mut Vec<MetadataRecord>) {
        self.endpoints.to_records(records);
        self.acls.to_records(records);
        self.credentials.to_records(records);
        self.tokens.to_records(records);
        self.quotas.to_records(records);
        for (name, configs) in self.client_metrics.iter() {
            records.push(Table::ClientMetrics.set(name.clone(), configs));
        }
        records.extend(self.archive.iter().map(|(key, row)| Table::Archive.set(key.clone(), row)));
    }
}

impl MetadataImage {
    /// The listeners of brokers.
    pub fn endpoints(&self) -> &Arc<EndpointsImage> {
        &self.tables.endpoints
    }

    /// Access control lists.
    pub fn acls(&self) -> &Arc<AclsImage> {
        &self.tables.acls
    }

    /// Salted hashes of users' passwords.
    pub fn credentials(&self) -> &Arc<CredentialsImage> {
        &self.tables.credentials
    }

    /// Delegation tokens.
    pub fn tokens(&self) -> &Arc<TokensImage> {
        &self.tables.tokens
    }

    /// Quotas of clients.
    pub fn quotas(&self) -> &Arc<QuotasImage> {
        &self.tables.quotas
    }

    /// The configs of client metrics subscriptions, by name.
    pub fn client_metrics(&self) -> &BTreeMap<String, ConfigMap> {
        &self.tables.client_metrics
    }

    /// The identity, backups and restores of the cluster's archive. The broker defines the rows.
    #[doc(hidden)]
    pub fn archive_rows(&self) -> &BTreeMap<String, Value> {
        &self.tables.archive
    }

    /// Returns this image with the rows that only `older` has.
    #[allow(dead_code, reason = "only planted bugs call it")]
    pub(crate) fn with_rows_of(&self, older: &Self) -> Self {
        let mut records = Vec::new();
        self.tables.to_records(&mut records);
        let tables =
            older.with(&records).map_or_else(|_| self.tables.clone(), |image| image.tables);
        Self { tables, ..self.clone() }
    }
}
