//! The requests that the source makes to its store.

use std::sync::Arc;

use bytes::Bytes;
use connect_api::ConnectError;
use futures_util::{Stream, TryStreamExt};
use object_store::path::Path;
use object_store::{GetOptions, GetResult, ObjectMeta, ObjectStore};
use object_stores::{failure, is_archived, object_key};

use super::error::ReadError;

#[derive(Clone, Debug)]
pub(super) struct StoreClient(pub(super) Arc<dyn ObjectStore>);

impl StoreClient {
    pub(super) fn list(
        &self,
        dir: &Path,
    ) -> impl Stream<Item = Result<ObjectMeta, ReadError>> + Unpin + use<> {
        let what = format!("list {dir}/");
        self.0.list(Some(dir)).map_err(move |error| read_error(&what, &error))
    }

    pub(super) async fn get(
        &self,
        path: &Path,
        options: GetOptions,
    ) -> Result<GetResult, ReadError> {
        self.0.get_opts(path, options).await.map_err(|error| {
            match object_key::from_path(path.as_ref()) {
                key if is_archived(&error) => ReadError::Archived(key.into_owned()),
                key => read_error(&format!("read {key}"), &error),
            }
        })
    }

    pub(super) async fn body(&self, response: GetResult) -> Result<Bytes, ReadError> {
        let path = response.meta.location.clone();
        response.bytes().await.map_err(|error| read_error(&format!("read {path}"), &error))
    }
}

fn read_error(what: &str, error: &object_store::Error) -> ReadError {
    match failure(what, error) {
        ConnectError::Retriable(reason) => ReadError::Store(reason),
        other => ReadError::Task(other),
    }
}
