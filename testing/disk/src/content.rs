//! File contents, both as read and as left by a crash.

use std::ops::Range;

/// The atomic write unit. Writes tear at multiples of it.
const SECTOR_BYTES: usize = 512;

/// A file's durable bytes and pending changes.
#[derive(Debug, Default, Clone)]
pub(super) struct Content {
    durable: Vec<u8>,
    pub(super) current: Vec<u8>,
    /// The end of the preallocated space.
    pub(super) preallocated: usize,
    pending: Vec<Change>,
    /// Whether some data failed to sync and exists only in memory.
    unwritten: bool,
}

#[derive(Debug, Clone)]
pub(super) enum Change {
    Write { offset: usize, bytes: Vec<u8> },
    Truncate(usize),
}

impl Change {
    /// Applies the change to `file`; a gap before a write reads as zeros.
    fn apply(&self, file: &mut Vec<u8>) {
        match self {
            Change::Write { offset, bytes } => write(file, *offset, bytes),
            Change::Truncate(len) => file.resize(*len, 0),
        }
    }
}

fn write(file: &mut Vec<u8>, offset: usize, bytes: &[u8]) {
    let end = offset + bytes.len();
    if file.len() < end {
        file.resize(end, 0);
    }
    file[offset..end].copy_from_slice(bytes);
}

impl Content {
    pub(super) fn used_bytes(&self) -> usize {
        self.current.len().max(self.preallocated)
    }

    pub(super) fn change(&mut self, change: Change) {
        change.apply(&mut self.current);
        self.pending.push(change);
    }

    pub(super) fn sync(&mut self) {
        for change in self.pending.drain(..) {
            change.apply(&mut self.durable);
        }
    }

    /// Fails a sync as Linux does: dirty pages are marked clean and stay readable, and the next
    /// sync succeeds.
    pub(super) fn fail_to_sync(&mut self) {
        self.pending.retain(|change| matches!(change, Change::Truncate(_)));
        self.unwritten = true;
    }

    /// Simulates process exit, evicting data that failed to sync.
    pub(super) fn kill(&mut self) {
        if std::mem::take(&mut self.unwritten) {
            self.current.clone_from(&self.durable);
            for change in &self.pending {
                change.apply(&mut self.current);
            }
        }
    }

    /// Each pending change survives, or is lost, or (a write) some of its sectors survive: the
    /// first ones, or any.
    pub(super) fn crash(&mut self, random: &mut fastrand::Rng) {
        self.preallocated = 0;
        if self.pending.is_empty() && !self.unwritten {
            return;
        }
        let mut survived = std::mem::take(&mut self.durable);
        for change in self.pending.drain(..) {
            match (random.u8(..4), &change) {
                (0, _) => {}
                (1, Change::Write { offset, bytes }) => {
                    let sectors = bytes.len() / SECTOR_BYTES;
                    let kept = random.usize(..=sectors) * SECTOR_BYTES;
                    write(&mut survived, *offset, &bytes[..kept]);
                }
                (2, Change::Write { offset, bytes }) => {
                    for sector in sectors(*offset, bytes.len()).filter(|_| random.bool()) {
                        write(&mut survived, offset + sector.start, &bytes[sector]);
                    }
                }
                _ => change.apply(&mut survived),
            }
        }
        self.current.clone_from(&survived);
        self.durable = survived;
        self.unwritten = false;
    }
}

/// The parts of a write of `len` bytes at `offset` that are in different sectors of the file.
fn sectors(offset: usize, len: usize) -> impl Iterator<Item = Range<usize>> {
    let mut start = 0;
    std::iter::from_fn(move || {
        let end = (start + SECTOR_BYTES - (offset + start) % SECTOR_BYTES).min(len);
        let sector = start..end;
        start = end;
        (!sector.is_empty()).then_some(sector)
    })
}
