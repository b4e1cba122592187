//! Copies of an archive in a second directory.

use super::*;

impl Archive {
    /// Returns an archive without an owner, as the destination of a mirror.
    fn empty() -> Self {
        let dir = TempDir::new().unwrap();
        let bucket = Bucket::new("copy", Arc::new(DirectoryStore::new(dir.path())));
        let (newest, entry, tails, backups) = Default::default();
        Self { bucket, dir, newest, entry, tails, backups }
    }

    async fn mirror_to(&self, copy: &Self) -> Result<Mirror, MirrorError> {
        let mut mirror = Mirror::open(self.bucket.clone(), copy.bucket.clone(), None).await?;
        while mirror.advance().await?.is_some() {}
        Ok(mirror)
    }
}

#[tokio::test]
async fn copy_has_every_point_that_it_lists_and_no_orphan() {
    for seed in 0..4 {
        let mut source = Archive::new().await;
        let copy = Archive::empty();
        let mut random = fastrand::Rng::with_seed(seed);
        let mut expected = BTreeMap::new();
        for _ in 0..40 {
            let sequence = source.sequence();
            match random.u8(..6) {
                0..=2 => source.add_chunk(random.i64(1..4)).await,
                3 => {
                    let start = random.i64(source.entry.start..=source.entry.end);
                    source.entry.advance_start(&source.bucket, sequence, start).await.unwrap();
                }
                4 => drop(
                    source.backups.insert(format!("b{}", random.u8(..2)), sequence as i64 * 10),
                ),
                _ => source.add_tail().await,
            }
            source.commit(random.bool().then_some("behind"), 30).await;
            expected.insert(sequence, Vec::from_iter(source.entry.start..source.entry.end));
            sweep(&source.bucket, &source.newest).await.unwrap();
            // The source often expires points before they are copied.
            if random.u8(..3) > 0 {
                continue;
            }
            let mirror = source.mirror_to(&copy).await.unwrap();
            mirror.sweep().await.unwrap();
            let newest = mirror.newest().unwrap();
            assert_eq!((newest.id, &newest.backups), (source.newest.id, &source.newest.backups));
            assert_eq!(newest.last_complete, source.newest.last_complete);
            let retained: Vec<_> = expected.iter().filter(|it| newest.retains(*it.0)).collect();
            assert_eq!(copy.files("points").len(), retained.len(), "seed {seed}");
            for (sequence, offsets) in retained {
                assert_eq!(&copy.offsets(*sequence).await.unwrap(), offsets, "seed {seed}");
            }
        }
        source.backups.clear();
        source.entry = Entry::default();
        for _ in 0..2 {
            source.commit(None, 0).await;
        }
        source.mirror_to(&copy).await.unwrap().sweep().await.unwrap();
        assert!(copy.files("data").len() <= 2, "only the metadata of two points may be left");
    }
}

#[tokio::test]
async fn second_run_copies_only_new_objects() {
    let mut source = Archive::new().await;
    let copy = Archive::empty();
    source.add_chunk(200).await;
    source.commit(None, 1_000).await;
    let first_bytes = source.mirror_to(&copy).await.unwrap().copied_bytes();
    assert_eq!(source.mirror_to(&copy).await.unwrap().copied_bytes(), 0);
    source.add_tail().await;
    source.commit(None, 1_000).await;
    let second_bytes = source.mirror_to(&copy).await.unwrap().copied_bytes();
    assert!((1..first_bytes / 10).contains(&second_bytes), "{second_bytes} of {first_bytes}");
}

#[tokio::test]
async fn damaged_object_is_named_and_its_point_is_not_copied() {
    for_each_damage(async |source, name| {
        let copy = Archive::empty();
        let error = source.mirror_to(&copy).await.unwrap_err();
        assert!(error.to_string().contains(name) && !error.is_transient(), "{error}");
        assert_eq!(copy.bucket.points_after(0).await, Ok(Vec::new()));
    })
    .await;
}

#[tokio::test]
async fn skips_only_the_point_that_the_source_has_lost() {
    let mut source = Archive::new().await;
    let copy = Archive::empty();
    source.commit(None, 1_000).await;
    source.mirror_to(&copy).await.unwrap();
    for _ in 0..4 {
        source.commit(None, 1_000).await;
    }
    source.bucket.delete(&Key::point(2)).await.unwrap();
    source.mirror_to(&copy).await.unwrap();
    assert_eq!(copy.bucket.points_after(0).await, Ok(vec![1, 3, 4, 5]));
}

#[tokio::test]
async fn rejects_a_source_that_has_resumed_from_an_older_state() {
    let mut source = Archive::new().await;
    let copy = Archive::empty();
    for _ in 0..3 {
        source.commit(None, 0).await;
    }
    source.mirror_to(&copy).await.unwrap();
    // The source has taken the numbers from 2 on again, and has since expired point 3.
    source.newest.resumed_at = 2;
    for _ in 0..3 {
        source.commit(None, 0).await;
    }
    let error = source.mirror_to(&copy).await.unwrap_err();
    assert!(matches!(error, MirrorError::OtherHistory { sequence: 3, .. }), "{error}");
}

#[tokio::test]
async fn rejects_the_archive_of_a_standby() {
    let mut source = Archive::new().await;
    let copy = Archive::empty();
    source.commit(None, 1_000).await;
    let mut standby = source.mirror_to(&copy).await.unwrap();
    standby.set_followed(Some(source.newest.id));
    source.commit(None, 1_000).await;
    standby.advance().await.unwrap();
    let error = source.mirror_to(&copy).await.unwrap_err();
    assert!(matches!(error, MirrorError::UsedByStandby { .. }), "{error}");
}

#[tokio::test]
async fn rejects_another_history_a_clusters_archive_and_the_source_itself() {
    let mut source = Archive::new().await;
    source.commit(None, 1_000).await;
    let copy = Archive::empty();
    source.mirror_to(&copy).await.unwrap();

    let other = Archive::empty();
    other.bucket.claim("b", "cluster").await.unwrap();
    for sequence in 1..=2 {
        let id = archive_api::PointId { sequence, time_ms: 10 };
        let point =
            Point { id, archive_id: "b".to_owned(), writers: Vec::new(), ..source.newest.clone() };
        other.bucket.commit(&point).await.unwrap();
        let error = other.mirror_to(&copy).await.unwrap_err();
        assert!(matches!(error, MirrorError::OtherHistory { sequence: 1, .. }), "{error}");
    }
    assert!(!source.mirror_to(&other).await.unwrap_err().is_transient());
    let error = source.mirror_to(&source).await.unwrap_err();
    assert!(matches!(error, MirrorError::SameArchive { .. }), "{error}");
    assert_eq!(copy.bucket.points_after(0).await, Ok(vec![1]));
    assert_eq!(other.bucket.points_after(0).await, Ok(vec![1, 2]));
}
