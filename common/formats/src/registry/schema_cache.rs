//! The schemas that readers have fetched by their ids.

use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use super::{Registered, RegistryClient, RegistryError};
use crate::cache::Cache;
use crate::wire::SchemaId;

/// A registry request. Its error explains why the registry is unavailable.
pub type Fetch<'a> = BoxFuture<'a, Result<(), String>>;

/// The default capacity of a [`SchemaCache`].
pub const DEFAULT_CACHE_SIZE: usize = 1_000;
/// An unknown id may be assigned later.
const REJECTION_TTL: Duration = Duration::from_secs(1);
/// Ids are unique in a registry, so the cache has one group.
const GROUP: &str = "";

/// A cache of the registry's responses, each converted to a `T`.
#[derive(Debug)]
pub struct SchemaCache<T>(Mutex<Cache<SchemaId, Cached<T>>>);

#[derive(Debug)]
struct Cached<T> {
    value: T,
    expires: Option<Instant>,
}

impl<T: Clone + Send> SchemaCache<T> {
    pub fn new(capacity: usize) -> Self {
        Self(Mutex::new(Cache::new(capacity)))
    }

    /// Returns the last response for `id`, if it has been fetched.
    pub fn get(&self, id: SchemaId) -> Option<T> {
        self.0.lock().get(GROUP, |other| *other == id).map(|(_, cached)| cached.value.clone())
    }

    /// Returns the request for `id`, unless its response is cached. An unavailable registry fails
    /// the request, and any other response is passed to `convert`.
    pub fn fetch<'a>(
        &'a self,
        client: &'a RegistryClient,
        id: SchemaId,
        convert: impl FnOnce(Result<Registered, RegistryError>) -> T + Send + 'a,
    ) -> Option<Fetch<'a>> {
        if let Some((_, cached)) = self.0.lock().get(GROUP, |other| *other == id)
            && cached.expires.is_none_or(|at| Instant::now() < at)
        {
            return None;
        }
        Some(Box::pin(async move {
            let response = match client.schema(id).await {
                Err(error) if error.is_retriable() => return Err(error.to_string()),
                response => response,
            };
            let expires = response.is_err().then(|| Instant::now() + REJECTION_TTL);
            let value = convert(response);
            self.0.lock().insert(GROUP, id, Cached { value, expires });
            Ok(())
        }))
    }
}
