//! Checks of file publishing, run by `sink`.

use e2e::s3::S3;

use super::bucket::{config, files, list};
use super::sink::{BY_GROUP, ids, open, record};

pub(super) async fn preserves_names_and_tags(s3: &S3) {
    let tags = "s3.object.tagging=true; s3.object.tagging.key.value.pairs=team:a b+c";
    let config =
        config(s3.address(), &format!("format.class=JsonFormat; flush.size=2; {tags}; {BY_GROUP}"));
    // A different record at the same offset must not overwrite the first file.
    for text in ["first", "second"] {
        let mut records = [record("odd", 0, "../č +&?#%", text), record("odd", 1, "plain", "")];
        records[0].raw.value = Some(text.into());
        open(&config, "odd").await.put(&records).await.unwrap();
    }
    let files = files(s3, "topics/odd").await.unwrap();
    let first = &files["topics/odd/group=..%2Fč +&%3F%23%25/odd+0+0000000000.json"];
    assert!(first.ends_with(b"\"first\"}\n") && files.len() == 3, "{files:?}");
    let tags = s3
        .request("GET", "topics/odd/group%3Dplain/odd%2B0%2B0000000001.json?tagging=", "")
        .unwrap();
    for tag in ["<Key>team</Key><Value>a b+c<", "<Key>endOffset</Key><Value>1<"] {
        assert!(tags.contains(tag), "{tags}");
    }
}

pub(super) async fn assembles_large_file_from_pieces(s3: &S3) {
    let config =
        config(s3.address(), "format.class=AvroFormat; flush.size=20; buffer.memory.bytes=5000000");
    let records: Vec<_> = (0..20).map(|id| record("big", id, "", &"x".repeat(1_000_000))).collect();
    for _ in 0..2 {
        open(&config, "big").await.put(&records).await.unwrap();
        assert_eq!(ids(s3, &config, "big").await, Vec::from_iter(0..20));
    }
    let left = list(s3, "topics/_vltava").await.unwrap();
    let mut left = left.iter().filter(|object| object.location.as_ref().contains("/big/"));
    assert_eq!(left.next().unwrap().location.as_ref(), "topics/_vltava/a b%2Fc/big/0/ledger");
    assert_eq!(left.next(), None);
}

/// The first file is staged in one request, and the second in parts.
pub(super) async fn server_side_copy_keeps_tags_and_hash(s3: &S3) {
    let config = config(
        s3.address(),
        &format!("format.class=AvroFormat; flush.size=11; s3.object.tagging=true; {BY_GROUP}"),
    );
    let group = |id| if id == 0 { "č +" } else { "b" };
    let records: Vec<_> =
        (0..11).map(|id| record("copy", id, group(id), &"x".repeat(1_000_000))).collect();
    for _ in 0..2 {
        open(&config, "copy").await.put(&records).await.unwrap();
        assert_eq!(ids(s3, &config, "copy").await, Vec::from_iter(0..11));
    }
    let tags =
        s3.request("GET", "topics/copy/group%3Db/copy%2B0%2B0000000001.avro?tagging=", "").unwrap();
    assert!(tags.contains("<Key>recordCount</Key><Value>10<"), "{tags}");
}

pub(super) async fn small_files_share_a_piece(s3: &S3) {
    let config = config(s3.address(), "format.class=AvroFormat; flush.size=1");
    let records: Vec<_> = (0..50).map(|id| record("small", id, "", "")).collect();
    open(&config, "small").await.put(&records).await.unwrap();
    assert_eq!(ids(s3, &config, "small").await, Vec::from_iter(0..50));
}
