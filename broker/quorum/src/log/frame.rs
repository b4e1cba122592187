//! One command's records as bytes.
//!
//! ```text
//! 0   4  magic "VMF2" (the 2 is the version of this form)
//! 4   4  length of the payload, big endian
//! 8   4  CRC-32C of everything that follows, big endian
//! 12  8  offset of the first record, big endian
//! 20  4  epoch of the leader that wrote it, big endian
//! 24  …  payload: a JSON array of records, and in a log file one white space: see [`Place`]
//! ```
//!
//! # What a power failure leaves
//! Several frames go to the disk in one write, and of a write that was not synced any sectors may be there, in any order: whole
//! frames may stand behind one that is not. Such a tail is cut. Damage to what *was* synced looks much the same, but must never
//! be cut: others count on it. [`Place`] tells them apart. A write begins only after the sync of the one before, so a frame that
//! begins a write says that everything before it was on disk; and a sector that was never written reads as zeros, because a
//! file ends where its last write ends, and is cut durably before it is written again. So a tail is torn when all frames behind
//! the break continue the write that it is in, and the break holds zeros where a sector is missing. (Kafka notes the synced
//! offset in a file of its own, etcd looks for zeros in the last record; the one would cost a write each time, the other knows no
//! writes of several records.)
//!
//! "VMF1", from before there was a quorum, has no epoch (it counts as 0) and is still read.

use super::LogError;

const MAGIC_1: &[u8; 4] = b"VMF1";
const MAGIC: &[u8; 4] = b"VMF2";
/// Up to and with the checksum.
const HEAD_BYTES: usize = 12;
/// Longest payload: bounds what a damaged length makes us look at.
const MAX_PAYLOAD_BYTES: usize = 512 * 1024 * 1024;

/// The least that a device writes at once: a sector is there as a whole, or not at all.
const SECTOR_BYTES: usize = 512;

/// Where a frame of a log file stands in the write that brought it there. It is written as white space behind the JSON, which
/// means nothing to versions that do not know it; their frames have none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    /// First: everything before it had been synced.
    Begins,
    /// Behind another frame of the same write.
    Continues,
}

impl Place {
    fn byte(self) -> u8 {
        match self {
            Self::Begins => b' ',
            Self::Continues => b'\n',
        }
    }
}

/// A payload without the white space that says its [`Place`].
pub(super) fn json(payload: &[u8]) -> &[u8] {
    payload.trim_ascii_end()
}

/// Where a frame with this payload stands in its write; `None` when a version wrote it that did not say.
pub(super) fn place(payload: &[u8]) -> Option<Place> {
    let last = *payload.last()?;
    [Place::Begins, Place::Continues].into_iter().find(|place| place.byte() == last)
}

/// What stands at a place of the file.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Found<'a> {
    /// A whole frame; `len` is that of all its bytes.
    Frame { first_offset: u64, epoch: i32, payload: &'a [u8], len: usize },
    /// Nothing more.
    End,
    /// No whole frame.
    Broken(&'static str),
}

/// Appends a frame to `out`.
pub(super) fn encode(
    out: &mut Vec<u8>,
    first_offset: u64,
    epoch: i32,
    payload: &[u8],
) -> Result<(), LogError> {
    encode_parts(out, first_offset, epoch, payload, &[])
}

/// Appends a frame of a log file to `out`.
pub(super) fn encode_at(
    out: &mut Vec<u8>,
    place: Place,
    first_offset: u64,
    epoch: i32,
    payload: &[u8],
) -> Result<(), LogError> {
    encode_parts(out, first_offset, epoch, payload, &[place.byte()])
}

fn encode_parts(
    out: &mut Vec<u8>,
    first_offset: u64,
    epoch: i32,
    payload: &[u8],
    end: &[u8],
) -> Result<(), LogError> {
    let len = payload.len() + end.len();
    if len > MAX_PAYLOAD_BYTES {
        return Err(LogError::TooLarge(len));
    }
    let (offset, epoch) = (first_offset.to_be_bytes(), epoch.to_be_bytes());
    out.extend(MAGIC);
    out.extend((len as u32).to_be_bytes());
    out.extend(checksum(&[&offset, &epoch, payload, end]).to_be_bytes());
    out.extend(offset);
    out.extend(epoch);
    out.extend(payload);
    out.extend(end);
    Ok(())
}

/// Reads the frame at the beginning of `bytes`.
pub(super) fn decode(bytes: &[u8]) -> Found<'_> {
    if bytes.is_empty() {
        return Found::End;
    }
    match parts(bytes) {
        Err(why) => Found::Broken(why),
        Ok((first_offset, epoch, payload, len)) => {
            Found::Frame { first_offset, epoch, payload, len }
        }
    }
}

fn parts(bytes: &[u8]) -> Result<(u64, i32, &[u8], usize), &'static str> {
    const EARLY: &str = "the file ends within a frame's header";
    let (head, rest) = bytes.split_at_checked(HEAD_BYTES).ok_or(EARLY)?;
    let fields = match &head[..4] {
        magic if magic == MAGIC => 12,
        magic if magic == MAGIC_1 => 8,
        _ => return Err("no frame begins here"),
    };
    let word = |at: usize| u32::from_be_bytes([head[at], head[at + 1], head[at + 2], head[at + 3]]);
    let (len, crc) = (word(4) as usize, word(8));
    if len > MAX_PAYLOAD_BYTES {
        return Err("a frame's length is out of range");
    }
    let (fields, rest) = rest.split_at_checked(fields).ok_or(EARLY)?;
    let payload = rest.get(..len).ok_or("the file ends within a frame")?;
    if checksum(&[fields, payload]) != crc {
        return Err("a frame's checksum is wrong");
    }
    let (offset, epoch) = fields.split_first_chunk::<8>().ok_or(EARLY)?;
    let epoch = epoch.first_chunk::<4>().map_or(0, |epoch| i32::from_be_bytes(*epoch));
    if epoch < 0 {
        return Err("a frame's epoch is negative");
    }
    let whole = HEAD_BYTES + fields.len() + len;
    Ok((u64::from_be_bytes(*offset), epoch, payload, whole))
}

/// What a log file ends with whose frames are whole up to some place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tail {
    /// With a write that was interrupted.
    Torn,
    /// With one that was interrupted, or with damage to what had been synced: a version wrote it that did not say its [`Place`].
    Unclear,
    /// With damage to what had been synced.
    Damaged,
}

/// Tells them apart; `rest` begins with the first broken frame.
pub(super) fn tail(rest: &[u8]) -> Tail {
    let (mut damaged, mut tail) = (None, Tail::Torn);
    let mut at = 1;
    while let Some(found) = rest.get(at..).and_then(next_magic) {
        at += found;
        match decode(&rest[at..]) {
            Found::Frame { payload, len, .. } => {
                match place(payload) {
                    Some(Place::Begins) => return Tail::Damaged,
                    Some(Place::Continues) => {}
                    None => tail = Tail::Unclear,
                }
                damaged.get_or_insert(&rest[..at]);
                at += len;
            }
            _ => at += 1,
        }
    }
    // Without a frame behind it nothing says that the last one was ever synced.
    if damaged.is_none_or(misses_a_sector) { tail } else { Tail::Damaged }
}

fn next_magic(bytes: &[u8]) -> Option<usize> {
    bytes.windows(MAGIC.len()).position(|window| window == MAGIC || window == MAGIC_1)
}

/// Frames hold no long runs of zeros, and none begins with one. Of the sector in which the write begins only a part may be
/// missing, but that part has the beginning of a frame.
fn misses_a_sector(damaged: &[u8]) -> bool {
    let runs = damaged.chunk_by(|a, b| a == b);
    damaged.first() == Some(&0)
        || runs.into_iter().any(|run| run.first() == Some(&0) && run.len() >= SECTOR_BYTES)
}

fn checksum(parts: &[&[u8]]) -> u32 {
    let mut digest = crc_fast::Digest::new(crc_fast::CrcAlgorithm::Crc32Iscsi);
    for part in parts {
        digest.update(part);
    }
    digest.finalize() as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn round_trip_and_every_flipped_bit_is_noticed() {
        let mut bytes = Vec::new();
        encode(&mut bytes, 7, 3, b"[]").unwrap();
        assert_eq!(
            decode(&bytes),
            Found::Frame { first_offset: 7, epoch: 3, payload: b"[]", len: 26 }
        );
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(matches!(decode(&damaged), Found::Broken(_)), "bit {bit}");
        }
        for len in 1..bytes.len() {
            assert!(matches!(decode(&bytes[..len]), Found::Broken(_)), "{len} bytes");
        }
        assert_eq!(decode(&[]), Found::End);
    }

    /// A broken frame, then a whole one.
    fn broken_then(place: Option<Place>, broken: &[u8]) -> Vec<u8> {
        let mut bytes = broken.to_vec();
        match place {
            Some(place) => encode_at(&mut bytes, place, 1, 0, b"[]").unwrap(),
            None => encode(&mut bytes, 1, 0, b"[]").unwrap(),
        }
        bytes
    }

    #[test]
    fn a_tail_is_torn_when_a_sector_of_its_write_is_missing() {
        let written = b"VMF1 is no frame";
        assert_eq!(tail(written), Tail::Torn, "nothing is behind it");
        let mut late_zeros = written.to_vec();
        late_zeros.resize(written.len() + SECTOR_BYTES, 0);
        for (broken, missing) in [(&[0; 40][..], true), (&late_zeros, true), (written, false)] {
            let or_damaged = |of: Tail| if missing { of } else { Tail::Damaged };
            let of = |place| tail(&broken_then(place, broken));
            assert_eq!(of(Some(Place::Continues)), or_damaged(Tail::Torn));
            assert_eq!(of(Some(Place::Begins)), Tail::Damaged, "it had been synced");
            assert_eq!(of(None), or_damaged(Tail::Unclear), "an older version does not say");
        }
    }

    #[test]
    fn older_versions_read_a_frame_with_its_place() {
        for place in [Place::Begins, Place::Continues] {
            let mut bytes = Vec::new();
            encode_at(&mut bytes, place, 7, 3, b"[1]").unwrap();
            let Found::Frame { payload, .. } = decode(&bytes) else { panic!("{bytes:?}") };
            assert_eq!(serde_json::from_slice::<Vec<u8>>(payload).unwrap(), [1]);
            assert_eq!(json(payload), b"[1]");
        }
    }

    /// What data folders of the first version hold.
    #[test]
    fn the_first_version_is_read_as_epoch_0() {
        let mut fields = 7_u64.to_be_bytes().to_vec();
        fields.extend(b"[]");
        let mut bytes = b"VMF1".to_vec();
        bytes.extend(2_u32.to_be_bytes());
        bytes.extend(checksum(&[&fields]).to_be_bytes());
        bytes.extend(&fields);
        let found = Found::Frame { first_offset: 7, epoch: 0, payload: b"[]", len: 22 };
        assert_eq!(decode(&bytes), found);
    }
}
