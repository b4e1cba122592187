//! One user's access to a cluster.

use std::fmt;
use std::sync::Arc;

use client::Client;
use ring::digest::{SHA256, digest};
use sql::Relation;
use sql_codec::{Registry, Schemas, SourceDecoder};
use sql_types::{Result, Zone};
use tokio::runtime::Handle;

use crate::{KeyIndexes, Options, Scans};

/// Takes the key and the value of a record, and returns a replacement if the value has secrets.
pub type Mask = Arc<dyn Fn(Option<&[u8]>, &[u8]) -> Option<Vec<u8>> + Send + Sync>;

/// Reads topics as one user.
#[derive(Clone, Debug)]
pub struct Reader {
    access: Access,
    indexes: KeyIndexes,
}

/// The part of a [`Reader`] that a key index keeps.
#[derive(Clone)]
pub(crate) struct Access {
    pub user: Arc<str>,
    /// The digest of the token, if the client authenticates with one.
    pub token: Option<Arc<[u8]>>,
    pub client: Client,
    pub schemas: Schemas,
    pub mask: Option<Mask>,
    pub runtime: Handle,
}

impl Reader {
    /// Creates a reader without I/O. Readers with the same `user` share key indexes, so their
    /// clients must have the same principal, or else use [`Self::with_token`]. `runtime` must be
    /// multi-threaded.
    pub fn new(
        user: &str,
        client: Client,
        registry: Option<Registry>,
        indexes: KeyIndexes,
        runtime: Handle,
    ) -> Self {
        let schemas = registry.map_or_default(Schemas::Registry);
        let access =
            Access { user: user.into(), token: None, client, schemas, mask: None, runtime };
        Self { access, indexes }
    }

    /// Shares key indexes only with the readers that have the same OAuth token. The brokers may take
    /// the principal from another claim than the one that gave the user's name.
    #[must_use]
    pub fn with_token(mut self, token: &str) -> Self {
        self.access.token = Some(digest(&SHA256, token.as_bytes()).as_ref().into());
        self
    }

    /// Applies `mask` to each value before it is decoded or indexed. It may block. All readers of
    /// one user that have a mask must have the same one.
    #[must_use]
    pub fn with_mask(mut self, mask: Mask) -> Self {
        self.access.mask = Some(mask);
        self
    }

    /// Checks the formats and options of a relation, without I/O.
    pub fn check(&self, relation: &Relation) -> Result<()> {
        SourceDecoder::new(relation, &[], Zone::utc(), &self.access.schemas).map(drop)
    }

    /// Returns the sources of one query.
    pub fn scans(&self, options: Options) -> Scans {
        Scans::new(self.access.clone(), self.indexes.clone(), options)
    }
}

impl fmt::Debug for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Access").field("user", &self.user).finish_non_exhaustive()
    }
}
