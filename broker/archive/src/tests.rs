//! Points, chunk lists and sweeps over a directory.

mod mirror;
mod policies;
mod scrubs;
mod selection;

use std::collections::BTreeMap;
use std::sync::Arc;

use archive_api::Target;
use bytes::Bytes;
use futures_util::TryStreamExt;
use protocol::Uuid;
use protocol::records::{BatchBuilder, Compression};
use tempfile::TempDir;

use crate::*;

const TOPIC: TopicId = TopicId(Uuid([7; 16]));
const EPOCHS: [EpochStart; 1] = [EpochStart { epoch: 0, start_offset: 0 }];

/// An archive with one partition. Point `n` has the time `n * 10`.
struct Archive {
    bucket: Bucket,
    dir: TempDir,
    newest: Point,
    entry: Entry,
    tails: Vec<Tail>,
    backups: BTreeMap<String, i64>,
}

fn run(offset: i64) -> Run {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_base_offset(offset);
    builder.append(offset, None, Some(b"value"), &[]).unwrap();
    Run::new(builder.build().unwrap()).unwrap().unwrap()
}

impl Archive {
    async fn new() -> Self {
        let dir = TempDir::new().unwrap();
        let bucket = Bucket::new("store", Arc::new(DirectoryStore::new(dir.path())));
        bucket.claim("a", "cluster").await.unwrap();
        let (newest, entry, tails, backups) = Default::default();
        Self { bucket, dir, newest, entry, tails, backups }
    }

    fn sequence(&self) -> u64 {
        self.newest.id.sequence + 1
    }

    /// Adds a chunk with the records in the tails and `count` more.
    async fn add_chunk(&mut self, count: i64) {
        let mut builder = ChunkBuilder::default();
        let sequence = self.sequence();
        (self.entry.chunks_end..self.entry.end + count)
            .for_each(|offset| builder.push(run(offset)));
        let (chunk, parts) = builder.finish(sequence, Vec::new(), EPOCHS.into(), Bytes::new(), 0);
        self.bucket.put(&chunk.key, parts).await.unwrap();
        self.entry.append_chunks(&self.bucket, sequence, vec![chunk], &EPOCHS).await.unwrap();
    }

    async fn add_tail(&mut self) {
        let mut builder = TailBuilder::default();
        builder.push(TOPIC, 0, run(self.entry.end));
        let (tail, parts) = builder.finish(self.sequence());
        self.bucket.put(&tail.key, parts).await.unwrap();
        self.entry.extend_tail(self.sequence(), self.entry.end + 1, 1, &EPOCHS);
        self.tails.push(tail);
    }

    /// Commits a point, and retains those of the last `retention_ms`.
    async fn commit(&mut self, problem: Option<&str>, retention_ms: i64) {
        let time_ms = self.sequence() as i64 * 10;
        let oldest = self.bucket.expire(&self.newest, retention_ms, &mut None).await.unwrap();
        let entry = self.entry.clone();
        let problem = problem.map(str::to_owned);
        let partitions = vec![PartitionReport { topic: TOPIC, partition: 0, entry, problem }];
        let topic = TopicState {
            id: TOPIC,
            name: "t".to_owned(),
            partitions: 1,
            replication_factor: 1,
            leader_epoch: 0,
            is_restoring: false,
            inherited: Vec::new(),
        };
        let commit = Commit {
            archive_id: "a".to_owned(),
            time_ms,
            elapsed_ms: 10,
            metadata: self.bucket.write(self.sequence(), Kind::Metadata, &()).await.unwrap(),
            topics: vec![topic],
            reports: vec![Report {
                partitions,
                tails: std::mem::take(&mut self.tails),
                ..Report::default()
            }],
            backups: self.backups.clone(),
            oldest: Some(oldest).filter(|point| point.sequence > 0),
            ..Commit::default()
        };
        self.newest = commit.apply_to(&self.newest);
        self.bucket.commit(&self.newest).await.unwrap();
    }

    async fn offsets(&self, sequence: u64) -> Result<Vec<i64>, ArchiveError> {
        let reader =
            PointReader::new(&self.bucket, self.bucket.point(sequence).await?.into()).await?;
        let pieces: Vec<Piece> = reader.read(TOPIC, 0, 0).try_collect().await?;
        Ok(pieces.iter().flat_map(|it| &it.batches).map(|it| it.header().base_offset).collect())
    }

    fn files(&self, directory: &str) -> Vec<std::path::PathBuf> {
        let entries = std::fs::read_dir(self.dir.path().join(directory)).unwrap();
        entries.map(|entry| entry.unwrap().path()).collect()
    }
}

#[tokio::test]
async fn imported_prefix_excludes_offsets_that_are_written_again() {
    let mut archive = Archive::new().await;
    archive.add_chunk(4).await;
    archive.add_tail().await;
    archive.entry = archive.entry.for_restored();
    archive.add_chunk(4).await;
    assert_eq!(archive.entry.imported.end, 4);
    for (log_end, imported_end) in [(6, 4), (2, 2), (0, 0)] {
        archive.entry.truncate_to_match(&archive.bucket, 1, &EPOCHS, log_end).await.unwrap();
        assert_eq!(archive.entry.imported.end, imported_end);
    }
}

#[tokio::test]
async fn sweeps_keep_every_retained_point_and_leave_no_orphan() {
    for seed in 0..4 {
        let mut archive = Archive::new().await;
        let mut random = fastrand::Rng::with_seed(seed);
        let mut expected = BTreeMap::new();
        for _ in 0..40 {
            let sequence = archive.sequence();
            match random.u8(..7) {
                0..=2 => archive.add_chunk(random.i64(1..4)).await,
                3 => {
                    let start = random.i64(archive.entry.start..=archive.entry.end);
                    archive.entry.advance_start(&archive.bucket, sequence, start).await.unwrap();
                }
                4 => archive
                    .bucket
                    .put(&Key::unique(sequence, Kind::Chunk), Vec::new())
                    .await
                    .unwrap(),
                5 => drop(
                    archive.backups.insert(format!("b{}", random.u8(..2)), sequence as i64 * 10),
                ),
                _ => {}
            }
            if random.bool() {
                archive.add_tail().await;
            }
            archive.commit(random.bool().then_some("behind"), 30).await;
            expected.insert(sequence, Vec::from_iter(archive.entry.start..archive.entry.end));
            sweep(&archive.bucket, &archive.newest).await.unwrap();
            expected.retain(|sequence, _| archive.newest.retains(*sequence));
            assert_eq!(archive.files("points").len(), expected.len(), "seed {seed}");
            for (sequence, offsets) in &expected {
                assert_eq!(&archive.offsets(*sequence).await.unwrap(), offsets, "seed {seed}");
            }
        }
        archive.backups.clear();
        archive.entry = Entry::default();
        for _ in 0..2 {
            archive.commit(None, 0).await;
        }
        sweep(&archive.bucket, &archive.newest).await.unwrap();
        assert_eq!(archive.files("data").len(), 2, "only the metadata of two points is left");
    }
}

#[tokio::test]
async fn selects_the_last_complete_point_before_a_time() {
    let mut archive = Archive::new().await;
    for problem in [Some("behind"), None, None, Some("behind"), None, Some("behind")] {
        archive.commit(problem, 1_000).await;
    }
    let selector = Selector::new(&archive.bucket).await.unwrap();
    let select = async |time_ms, allows_partial| {
        let target = Target { time_ms, allows_partial, backup: None };
        selector.select(&target).await.map(|point| point.id.sequence)
    };
    assert_eq!(select(None, false).await, Ok(5));
    assert_eq!(select(None, true).await, Ok(6));
    assert_eq!(select(Some(29), false).await, Ok(2));
    assert_eq!(select(Some(30), false).await, Ok(3));
    assert_eq!(select(Some(49), false).await, Ok(3));
    assert_eq!(select(Some(60_060), false).await, Ok(5));
    assert_eq!(select(Some(3_600_060), false).await, Err(SelectError::TooLate { minutes: 60 }));
    assert_eq!(select(Some(9), true).await, Err(SelectError::TooEarly));
    assert!(matches!(select(Some(10), false).await, Err(SelectError::OnlyPartial { .. })));
}

#[tokio::test]
async fn deposed_controller_cannot_commit_even_an_expired_number() {
    let mut archive = Archive::new().await;
    archive.commit(None, 0).await;
    let first = archive.newest.clone();
    let rival = Point { brokers: first.brokers + 1, ..first.clone() };
    assert_eq!(archive.bucket.commit(&rival).await, Err(ArchiveError::Superseded { sequence: 1 }));
    for _ in 0..3 {
        archive.commit(None, 0).await;
    }
    sweep(&archive.bucket, &archive.newest).await.unwrap();
    assert_eq!(archive.bucket.commit(&first).await, Err(ArchiveError::Superseded { sequence: 1 }));
}

/// Damages each object of a small archive in several ways, and passes its name to `check`.
async fn for_each_damage(check: impl AsyncFn(&Archive, &str)) {
    let mut archive = Archive::new().await;
    archive.add_chunk(3).await;
    archive.add_tail().await;
    archive.commit(None, 0).await;
    let mut random = fastrand::Rng::with_seed(1);
    for path in archive.files("data") {
        let original = std::fs::read(&path).unwrap();
        for _ in 0..20 {
            let mut damaged = original.clone();
            let at = random.usize(..original.len());
            match random.bool() {
                true => damaged[at] ^= 1 << random.u8(..8),
                false => damaged.truncate(at),
            }
            std::fs::write(&path, damaged).unwrap();
            check(&archive, path.file_name().unwrap().to_str().unwrap()).await;
        }
        std::fs::write(&path, original).unwrap();
    }
}

#[tokio::test]
async fn any_damaged_object_is_named() {
    for_each_damage(async |archive, name| {
        let verified = verify(&archive.bucket, archive.newest.clone().into(), |_| true).await;
        let error = verified.map_or_else(|error| error, |mut it| it.failures.remove(0).1);
        assert!(error.to_string().contains(name), "{error}");
    })
    .await;
}

#[tokio::test]
async fn unclean_election_shortens_a_chunk() {
    let mut archive = Archive::new().await;
    archive.add_chunk(6).await;
    archive.add_tail().await;
    let leader = [EPOCHS[0], EpochStart { epoch: 1, start_offset: 4 }];
    assert!(!archive.entry.chunks_match(&leader, 9));
    assert_eq!(archive.entry.truncate_to_match(&archive.bucket, 1, &leader, 9).await, Ok(true));
    assert!(archive.entry.chunks_match(&leader, 9));
    assert!(archive.entry.needs_rewrite, "the lost records may have replaced earlier ones");
    archive.commit(None, 0).await;
    assert_eq!(archive.offsets(1).await, Ok(vec![0, 1, 2, 3]));
}

#[tokio::test]
async fn only_the_first_claim_owns_an_archive() {
    let archive = Archive::new().await;
    assert_eq!(archive.bucket.claim("a", "cluster").await, Ok(()));
    let other = archive.bucket.claim("b", "cluster").await;
    assert!(matches!(other, Err(ArchiveError::OtherOwner { .. })), "{other:?}");
}

#[tokio::test]
async fn empty_entry_restarts_after_an_unclean_election() {
    let Archive { bucket, mut entry, dir: _dir, .. } = Archive::new().await;
    entry.advance_start(&bucket, 1, 100).await.unwrap();
    let epochs = |start_offset| [EPOCHS[0], EpochStart { epoch: 1, start_offset }];
    assert!(!entry.truncate_to_match(&bucket, 1, &epochs(100), 120).await.unwrap());
    assert!(entry.truncate_to_match(&bucket, 1, &epochs(50), 120).await.unwrap());
    assert_eq!(entry.start, 0);
}

#[tokio::test]
async fn damaged_tail_fails_only_the_partitions_that_need_it() {
    let mut archive = Archive::new().await;
    archive.add_tail().await;
    // Another partition's tail of the same point, which was not uploaded.
    let mut other = TailBuilder::default();
    other.push(TOPIC, 1, run(0));
    archive.tails.push(other.finish(1).0);
    archive.commit(None, 0).await;
    assert_eq!((archive.newest.tails.len(), archive.offsets(1).await), (2, Ok(vec![0])));
}

#[tokio::test]
async fn default_point_never_omits_records_of_a_deleted_topic() {
    let mut archive = Archive::new().await;
    for _ in 0..3 {
        archive.commit(None, 1_000).await;
    }
    let deleted = [("a", 1), ("b", 1), ("c", 2), ("twice", 1), ("twice", 2)];
    let mut newest = archive.newest.clone();
    newest.id.sequence += 1;
    newest.deleted_topics.extend(deleted.map(|(name, sequence)| DeletedTopic {
        name: name.to_owned(),
        point: archive_api::PointId { sequence, time_ms: 0 },
    }));
    archive.bucket.commit(&newest).await.unwrap();
    let selector = Selector::new(&archive.bucket).await.unwrap();
    let select = async |topics: &[&str]| {
        selector.select_with(&Target::default(), topics).await.map(|point| point.id.sequence)
    };
    assert_eq!(select(&["a", "b"]).await, Ok(1));
    assert_eq!(select(&["t"]).await, Ok(4));
    assert_eq!(select(&["twice"]).await, Err(SelectError::SeveralDeletions("twice".into())));
    for later in ["c", "t"] {
        let error = SelectError::DifferentPoints { earlier: "a".into(), later: later.into() };
        assert_eq!(select(&[later, "a"]).await, Err(error));
    }
}

#[test]
fn mistyped_url_is_not_a_directory() {
    let opens = |url: &str| {
        let settings = archive_api::store::StoreSettings { url: url.into(), ..Default::default() };
        open_store(&settings).is_ok()
    };
    assert!(!opens("s3:/bucket/prefix") && !opens("s3:bucket"));
    assert!(opens("backups/09:30"));
}

#[test]
fn recreated_backup_gets_a_new_point_although_points_are_dated_in_the_future() {
    let commit = |previous: &Point, time_ms: i64| {
        let backups = [("latest".to_owned(), time_ms)].into();
        Commit { time_ms, backups, ..Commit::default() }.apply_to(previous)
    };
    let first = commit(&Point::default(), 1_000_000);
    assert_eq!(first.backup("latest", 1_000_000), Some(first.id));
    assert_eq!(first.backup("latest", 10), None);
    let second = commit(&first, 10);
    assert_eq!(second.backup("latest", 10), Some(second.id));
}

#[tokio::test]
async fn nothing_is_written_into_an_empty_mount_point() {
    let Archive { bucket, dir, .. } = Archive::new().await;
    std::fs::remove_dir_all(dir.path()).unwrap();
    std::fs::create_dir(dir.path()).unwrap();
    let error = bucket.put(&Key::unique(1, Kind::Chunk), Vec::new()).await.unwrap_err();
    assert!(error.is_transient(), "{error}");
    let point = Commit::default().apply_to(&Point::default());
    assert!(bucket.commit(&point).await.is_err());
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
}
