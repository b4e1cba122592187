use std::fs::File;
use std::io::ErrorKind;

use super::*;

const CHUNK_BYTES: u64 = 256;

#[derive(Debug, Default)]
struct MemoryFile {
    bytes: Vec<u8>,
    writes: Vec<Range<u64>>,
    preallocated_end: u64,
    is_full: bool,
    is_pinned: bool,
}

impl DiskFile for Mutex<MemoryFile> {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> Result<usize, DiskError> {
        let file = self.lock();
        let mut rest = file.bytes.get(offset as usize..).unwrap_or_default();
        Ok(io::Read::read(&mut rest, buf).unwrap())
    }
    fn write_at(&self, bufs: &mut [IoSlice<'_>], offset: u64) -> Result<(), DiskError> {
        let file = &mut *self.lock();
        assert_eq!(offset, file.bytes.len() as u64);
        let end = offset + bufs.iter().map(|buf| buf.len() as u64).sum::<u64>();
        if file.is_full && end > file.preallocated_end {
            return Err(DiskError::new("write", Path::new("log"), ErrorKind::StorageFull.into()));
        }
        bufs.iter().for_each(|buf| file.bytes.extend_from_slice(buf));
        file.writes.push(offset..end);
        Ok(())
    }
    fn sync(&self) -> Result<(), DiskError> {
        Ok(())
    }
    fn truncate(&self, len: u64) -> Result<(), DiskError> {
        self.free_preallocated();
        self.lock().bytes.truncate(len as usize);
        Ok(())
    }
    fn preallocate(&self, range: Range<u64>) -> bool {
        let file = &mut *self.lock();
        if !file.is_full {
            file.preallocated_end = range.end;
        }
        !file.is_full
    }
    fn free_preallocated(&self) {
        self.lock().preallocated_end = 0;
    }
    fn pin(&self) -> Result<(), DiskError> {
        self.lock().is_pinned = true;
        Ok(())
    }
    fn unpin(&self) {
        self.lock().is_pinned = false;
    }
    fn len(&self) -> Result<u64, DiskError> {
        Ok(self.lock().bytes.len() as u64)
    }
    fn raw(&self) -> Option<Arc<File>> {
        None
    }
}

fn open(budget_bytes: usize) -> (BufferedFile, Arc<Mutex<MemoryFile>>, Arc<Buffering>) {
    let disk = Arc::new(Mutex::new(MemoryFile::default()));
    let buffering = Buffering::new(CHUNK_BYTES, budget_bytes, 1);
    (BufferedFile::new(disk.clone()), disk, buffering)
}

/// Appends batches of 100 bytes, each of which is durable before the next.
fn fill(file: &BufferedFile, buffering: &Arc<Buffering>, len: u64) {
    let batch = BatchBytes::Owned(vec![1; 100].into());
    for position in (0..len).step_by(100) {
        file.append(&batch, position, position, Some(buffering)).unwrap();
    }
}

#[test]
fn merges_appends_into_aligned_writes() {
    let (file, disk, buffering) = open(10_000);
    fill(&file, &buffering, 1_000);
    assert_eq!(disk.lock().writes, [0..100, 100..256, 256..512, 512..768]);
}

#[test]
fn failure_to_write_the_buffer_is_not_transient() {
    let (file, disk, buffering) = open(10_000);
    fill(&file, &buffering, 200);
    disk.free_preallocated();
    disk.lock().is_full = true;
    assert!(!file.sync().unwrap_err().is_transient());
}

#[test]
fn limits_the_number_of_preallocated_files() {
    let (first, first_disk, buffering) = open(10_000);
    let is_preallocated = || {
        let (file, disk, _) = open(0);
        fill(&file, &buffering, 200);
        disk.lock().preallocated_end > 0
    };
    fill(&first, &buffering, 200);
    assert!(!is_preallocated());
    first.seal().unwrap();
    assert_eq!(first_disk.lock().preallocated_end, 0);
    assert!(is_preallocated());
}

#[test]
fn writes_no_buffer_to_a_released_directory() {
    let (file, disk, buffering) = open(10_000);
    fill(&file, &buffering, 200);
    buffering.release();
    assert!(file.sync().is_err());
    assert_eq!(disk.lock().bytes.len(), 100);
}

#[test]
fn behaves_like_an_unbuffered_file() {
    for seed in 0..100 {
        let mut random = fastrand::Rng::with_seed(seed);
        let budget_bytes = random.usize(..3_000);
        let (file, disk, buffering) = open(budget_bytes);
        let mut expected = Vec::new();
        for _ in 0..300 {
            let len = expected.len() as u64;
            match random.u8(..40) {
                0 => {
                    file.sync().unwrap();
                    assert_eq!(disk.lock().bytes, expected);
                }
                1 => {
                    expected.truncate(random.usize(..=expected.len()));
                    file.truncate(expected.len() as u64).unwrap();
                }
                2 if random.bool() => file.cool(),
                2 => file.seal().unwrap(),
                3 | 4 => disk.lock().is_full = random.u8(..3) == 0,
                step => {
                    let mut bytes = vec![0; random.usize(1..400)];
                    random.fill(&mut bytes);
                    let batch = BatchBytes::Owned(bytes.clone().into());
                    let buffering = (step > 6).then_some(&buffering);
                    match file.append(&batch, len, random.u64(..=len), buffering) {
                        Ok(()) => expected.extend(bytes),
                        Err(error) => assert!(error.is_transient(), "seed {seed}: {error}"),
                    }
                    assert!(buffering.is_some() || disk.lock().bytes == expected);
                }
            }
            let buffered = expected.len() - disk.lock().bytes.len();
            assert!(buffered == buffering.memory.used() && buffered <= budget_bytes);
            assert_eq!(disk.lock().is_pinned, buffered > 0);

            let offset = expected.len().saturating_sub(random.usize(..1_500));
            let mut buf = vec![0; random.usize(..1_500)];
            let expected = &expected[offset..expected.len().min(offset + buf.len())];
            let read = if random.bool() {
                file.fill_at(&mut buf, offset as u64).unwrap()
            } else {
                file.read_cached_at(&mut buf, offset as u64).unwrap().unwrap()
            };
            assert_eq!(&buf[..read], expected, "seed {seed}");
        }
        drop(file);
        assert_eq!(buffering.memory.used(), 0);
    }
}
