//! The stores of a cluster's archive behave alike.

use std::sync::Arc;

use anyhow::Result;
use archive::{Bucket, DirectoryStore};
use archive_api::store::{ACCESS_KEY_ID, ENDPOINT, SECRET_KEY, Store, StoreError, StoreSettings};
use bytes::Bytes;
use e2e::s3::{self, S3};
use futures_util::future::join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use tempfile::TempDir;

use super::azure::{self, Azurite};
use super::bucket::block_on;

/// One more than a page of an S3 listing.
const MANY_KEYS: usize = 1001;

#[test]
fn directory_conforms() -> Result<()> {
    let dir = TempDir::new()?;
    block_on(check_store(Arc::new(DirectoryStore::new(dir.path()))))
}

#[test]
fn s3_conforms() -> Result<()> {
    let server = S3::start()?;
    let open = |url: &str, secret| open(url, &server.url(), s3::ACCESS_KEY, secret);
    let url = format!("s3://{}/archives/a", s3::BUCKET);
    block_on(async {
        // This prefix starts with the other one.
        open(&format!("{url}2"), s3::SECRET_KEY)?.put("points/1", Vec::new()).await?;
        check_store(open(&url, s3::SECRET_KEY)?).await?;
        check_unusable(&*open("s3://missing/a", s3::SECRET_KEY)?, "NoSuchBucket").await;
        check_unusable(&*open(&url, "aHVudGVyMg==")?, "403 Forbidden").await;
        Ok(())
    })
}

#[test]
fn azure_conforms() -> Result<()> {
    let server = Azurite::start()?;
    let endpoint = format!("http://{}/{}", server.address, azure::ACCOUNT);
    let open = |url, key| open(url, &endpoint, azure::ACCOUNT, key);
    block_on(async {
        check_store(open("az://lake", azure::KEY)?).await?;
        check_unusable(&*open("az://missing/a", azure::KEY)?, "ContainerNotFound").await;
        check_unusable(&*open("az://lake", "aHVudGVyMg==")?, "403 Forbidden").await;
        Ok(())
    })
}

fn open(url: &str, endpoint: &str, key_id: &str, secret: &str) -> Result<Arc<dyn Store>> {
    let options = [(ENDPOINT, endpoint), (ACCESS_KEY_ID, key_id), (SECRET_KEY, secret)];
    let options = options.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
    Ok(object_stores::open_archive(&StoreSettings { url: url.to_owned(), options })?)
}

async fn check_store(store: Arc<dyn Store>) -> Result<()> {
    Bucket::new("archive", Arc::clone(&store)).claim("archive", "cluster").await?;
    check_reads_and_deletes(&*store).await?;
    check_conditional_writes(&*store).await?;
    check_listings(&*store).await?;
    check_chunk(&*store).await
}

async fn check_reads_and_deletes(store: &dyn Store) -> Result<()> {
    let key = "data/1-a.tail";
    store.put(key, vec!["replaced".into()]).await?;
    store.put(key, vec!["012".into(), Bytes::new(), "345".into()]).await?;
    assert_eq!(store.get(key, None).await?, "012345");
    for (range, expected) in [(2..4, "23"), (4..9, "45"), (8..9, ""), (3..3, "")] {
        assert_eq!(store.get(key, Some(range.clone())).await?, expected, "{range:?}");
    }
    store.put(key, Vec::new()).await?;
    assert_eq!(store.get(key, None).await?, "");
    for _ in 0..2 {
        store.delete(key).await?;
    }
    for range in [None, Some(0..1), Some(0..0)] {
        assert_eq!(store.get(key, range).await, Err(StoreError::NotFound));
    }
    Ok(())
}

async fn check_conditional_writes(store: &dyn Store) -> Result<()> {
    let key = "data/contended";
    let writers = (0..8_u8).map(|writer| store.create(key, vec![writer].into()));
    let results = (0..).zip(join_all(writers).await);
    let winners: Vec<u8> = results.filter_map(|(writer, it)| it.ok().map(|()| writer)).collect();
    assert_eq!(store.create(key, "late".into()).await, Err(StoreError::AlreadyExists));
    assert_eq!(store.get(key, None).await?, winners);
    Ok(())
}

async fn check_listings(store: &dyn Store) -> Result<()> {
    assert_eq!(store.list("points", "").await?, [""; 0]);
    let keys: Vec<_> = (0..MANY_KEYS).map(|index| format!("points/{index:020}")).collect();
    let writes = stream::iter(&keys).map(|key| store.put(key, vec!["a".into()]));
    writes.buffer_unordered(16).try_collect::<()>().await?;
    store.put("points-old/1", Vec::new()).await?;
    let absent = format!("{}-absent", keys[7]);
    for (after, first) in [("", 0), (&*keys[0], 1), (&*absent, 8), (&*keys[1000], MANY_KEYS)] {
        let mut listed = store.list("points", after).await?;
        listed.sort();
        assert_eq!(listed, keys[first..], "after {after}");
    }
    Ok(())
}

async fn check_chunk(store: &dyn Store) -> Result<()> {
    let key = "data/1-a.chunk";
    store.put(key, (0..64).map(|block| vec![block; 1 << 20].into()).collect()).await?;
    let boundary = 63 << 20;
    assert_eq!(store.get(key, Some(boundary - 1..boundary + 1)).await?, vec![62, 63]);
    assert_eq!(store.get(key, None).await?.len(), 64 << 20);
    Ok(())
}

/// Checks that a wrong bucket or key does not look like an empty archive.
async fn check_unusable(store: &dyn Store, expected: &str) {
    for error in [store.get("owner", None).await.err(), store.list("points", "").await.err()] {
        let Some(StoreError::Failed(message) | StoreError::NoBucket(message)) = error else {
            panic!("{expected}: {error:?}")
        };
        assert!(message.contains(expected) && !message.contains("aHVudGVyMg"), "{message}");
    }
}
