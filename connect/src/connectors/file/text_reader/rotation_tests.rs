use std::collections::HashMap;
use std::io::Write;
use std::time::Duration;

use super::rotation::{MAX_FILES, WATCH_PERIOD};
use super::*;

/// A log that is rotated as logrotate does, and its reader. Each step takes three simulated seconds.
struct Log {
    dir: tempfile::TempDir,
    /// The writers' handles, oldest first.
    files: Vec<File>,
    reader: TextReader,
    started: Instant,
    elapsed: Duration,
    /// The offset of the last delivered line.
    offset: (u64, Option<u32>, Origin),
    lines: Vec<String>,
    /// The index in `files` and the position of each report.
    skipped: Vec<(usize, u64)>,
}

impl Log {
    /// Creates a log whose first file has `text`, which is read.
    fn new(text: &str) -> Log {
        let dir = tempfile::tempdir().unwrap();
        let mut log = Log {
            reader: TextReader::new(&dir.path().join("app.log"), None, 0, None),
            dir,
            files: Vec::new(),
            started: Instant::now(),
            elapsed: Duration::ZERO,
            offset: (0, None, Origin::default()),
            lines: Vec::new(),
            skipped: Vec::new(),
        };
        log.create();
        log.write(0, text);
        log.drain();
        log
    }

    fn path(&self, age: usize) -> PathBuf {
        self.dir.path().join(if age == 0 { "app.log".to_owned() } else { format!("app.log.{age}") })
    }

    fn create(&mut self) {
        self.files.push(File::options().append(true).create(true).open(self.path(0)).unwrap());
        self.write(self.files.len() - 1, "");
    }

    fn rename(&self) {
        for age in (0..self.files.len()).rev() {
            std::fs::rename(self.path(age), self.path(age + 1)).unwrap();
        }
    }

    fn rotate(&mut self) {
        self.rename();
        self.create();
    }

    /// Appends to a file and returns its length.
    fn write(&mut self, index: usize, text: &str) -> u64 {
        self.elapsed += Duration::from_secs(3);
        let file = &mut self.files[index];
        file.write_all(text.as_bytes()).unwrap();
        file.set_modified(SystemTime::UNIX_EPOCH + self.elapsed).unwrap();
        file.metadata().unwrap().len()
    }

    fn poll(&mut self, max: usize) -> Seen {
        self.elapsed += Duration::from_secs(3);
        let (lines, seen) = self.reader.read_at_time(max, self.started + self.elapsed).unwrap();
        for line in lines {
            self.offset = (line.end, line.checksum, self.reader.origin());
            self.lines.push(line.text.to_string());
        }
        for skipped in self.reader.take_skipped() {
            let Skipped::Bytes { file: Some(file), position } = skipped else {
                panic!("{skipped:?}")
            };
            let age = (0..self.files.len()).find(|age| self.path(*age) == file).unwrap();
            self.skipped.push((self.files.len() - 1 - age, position));
        }
        seen
    }

    fn drain(&mut self) {
        let is_idle = (0..200).any(|_| matches!(self.poll(100), Seen::End { .. } | Seen::Missing));
        assert!(is_idle);
    }

    fn restart(&mut self) {
        let (position, checksum, origin) = self.offset;
        self.reader = TextReader::new(&self.path(0), None, position, checksum).with_origin(origin);
    }

    #[track_caller]
    fn expect(&mut self, lines: &[&str], skipped: &[(usize, u64)]) {
        self.drain();
        assert_eq!(self.lines, lines);
        assert_eq!(self.skipped, skipped);
    }
}

#[test]
fn reads_rotated_file_until_replacement_has_data() {
    let mut log = Log::new("one\n");
    log.rotate();
    assert_eq!(log.poll(9), Seen::End { unfinished: 0 });
    let stamp = log.reader.stamp();
    log.write(0, "two\n");
    assert_ne!(log.reader.stamp(), stamp);
    log.expect(&["one", "two"], &[]);
    log.write(0, "three\n");
    log.write(1, "four\n");
    log.expect(&["one", "two", "three", "four"], &[]);
}

#[test]
fn keeps_old_file_while_path_is_missing() {
    let mut log = Log::new("one\n");
    log.rename();
    assert_eq!(log.poll(9), Seen::Missing);
    log.write(0, "two\n");
    log.create();
    log.write(1, "three\n");
    log.expect(&["one", "two", "three"], &[]);
}

#[test]
fn reads_replacement_that_is_written_and_rotated_between_polls() {
    let mut log = Log::new("one\n");
    log.rotate();
    log.drain();
    log.write(1, "two\n");
    log.rotate();
    log.write(2, "three\n");
    log.expect(&["one", "two", "three"], &[]);
}

#[test]
fn follows_writer_through_more_empty_replacements_than_are_kept_open() {
    let mut log = Log::new("one\n");
    for _ in 0..MAX_FILES + 2 {
        log.rotate();
        log.drain();
    }
    log.write(0, "two\n");
    log.write(MAX_FILES, "three\n");
    log.write(MAX_FILES + 2, "four\n");
    log.expect(&["one", "two", "three", "four"], &[]);
}

#[test]
fn reports_file_that_was_never_seen_at_the_path() {
    for is_restarted in [false, true] {
        let mut log = Log::new("one\n");
        log.rotate();
        log.write(1, "two\n");
        log.rotate();
        log.write(2, "three\n");
        if is_restarted {
            log.restart();
        }
        log.expect(&["one", "three"], &[(1, 0)]);
    }
}

#[test]
fn replacement_that_stayed_empty_is_new_although_its_content_repeats() {
    let mut log = Log::new("done\n");
    log.rotate();
    log.drain();
    log.write(1, "done\n");
    log.expect(&["done", "done"], &[]);
}

#[test]
fn continues_in_edited_copy_that_was_briefly_empty() {
    let mut log = Log::new("one\ntw");
    log.rotate();
    let created = log.elapsed;
    log.drain();
    log.write(1, "one\ntwo\n");
    log.files[1].set_modified(SystemTime::UNIX_EPOCH + created + Duration::from_secs(1)).unwrap();
    log.expect(&["one", "two"], &[]);
    log.restart();
    log.expect(&["one", "two"], &[]);
}

#[test]
fn reports_write_to_old_file_after_switch() {
    for is_restarted in [false, true] {
        let mut log = Log::new("one\n");
        log.rotate();
        log.write(1, "two\n");
        log.drain();
        log.write(0, "late\n");
        if is_restarted {
            log.restart();
        }
        log.expect(&["one", "two"], &[(0, 4)]);
    }
}

#[test]
fn closes_old_file_after_watch_period() {
    let mut log = Log::new("one\n");
    log.rotate();
    log.write(1, "two\n");
    log.drain();
    assert_eq!(log.reader.open_files().len(), 2);
    log.elapsed += WATCH_PERIOD;
    assert!(log.reader.has_file_to_close(log.started + log.elapsed));
    log.drain();
    assert_eq!(log.reader.open_files().len(), 1);
}

#[test]
fn reports_unterminated_last_line_of_rotated_file() {
    let mut log = Log::new("one\ntw");
    log.rotate();
    log.write(1, "three\n");
    log.expect(&["one", "three"], &[(0, 4)]);
}

#[test]
fn resumes_in_file_that_was_rotated_while_stopped() {
    let mut log = Log::new("id\n");
    log.write(0, "1\n");
    log.rotate();
    log.write(1, "id\n2\n");
    log.restart();
    log.expect(&["id", "1", "id", "2"], &[]);
}

#[test]
fn reports_file_that_was_compressed_while_stopped() {
    let mut log = Log::new("one\n");
    log.rotate();
    log.write(1, "two\n");
    std::fs::remove_file(log.path(1)).unwrap();
    std::fs::write(log.dir.path().join("app.log.1.gz"), "compressed").unwrap();
    log.restart();
    log.reader.read(9).unwrap();
    assert_eq!(log.reader.read(9).unwrap().0.len(), 1);
    assert_eq!(log.reader.take_skipped(), [Skipped::Unknown { position: 4 }]);
}

#[test]
fn reports_unread_lines_of_copy_after_truncation() {
    let mut log = Log::new("one\n");
    log.write(0, "two\n");
    std::fs::copy(log.path(0), log.path(1)).unwrap();
    std::fs::write(log.path(0), "three\n").unwrap();
    log.reader.read(9).unwrap();
    assert_eq!(log.reader.read(9).unwrap().0.len(), 1);
    let skipped = Skipped::Bytes { file: Some(log.path(1)), position: 4 };
    assert_eq!(log.reader.take_skipped(), [skipped]);
}

#[test]
fn older_file_with_same_header_is_not_reported() {
    for is_truncated in [false, true] {
        let mut log = Log::new("id\n1\n");
        log.rotate();
        log.write(1, "id\n");
        log.drain();
        if is_truncated {
            log.files[1].set_len(0).unwrap();
        } else {
            log.rotate();
            log.offset.2 = Origin::default();
            log.restart();
        }
        log.write(log.files.len() - 1, "name\n");
        log.expect(&["id", "1", "id", "name"], &[]);
    }
}

#[test]
fn each_line_is_delivered_once_or_reported() {
    for seed in 0..300 {
        let mut random = fastrand::Rng::with_seed(seed);
        let has_many_writers = random.bool();
        let polls_each_rotation = random.bool();
        let header = if random.bool() { "header\n" } else { "" };
        let mut log = Log::new("header\n");
        let mut written = HashMap::new();
        let mut writer = 0;
        let mut is_restarted = false;
        for step in 0..40 {
            let newest = log.files.len() - 1;
            // An offset names two files, which is too few for many writers and many rotations.
            let may_rotate = !(has_many_writers && is_restarted && newest >= 1);
            let may_restart = !(has_many_writers && newest > 1);
            match random.u8(..12) {
                0..=3 => {
                    let index = if has_many_writers { random.usize(..=newest) } else { writer };
                    if log.files[index].metadata().unwrap().len() == 0 {
                        log.write(index, header);
                    }
                    let line = format!("line {step}");
                    let end = log.write(index, &format!("{line}\n"));
                    written.insert(line, (index, end));
                }
                4 | 5 => writer = newest,
                6 | 7 if may_rotate => {
                    log.rotate();
                    if polls_each_rotation {
                        log.poll(1);
                    }
                }
                8 if may_restart => {
                    log.restart();
                    is_restarted = true;
                }
                _ => {
                    log.poll(random.usize(1..4));
                }
            }
            // The watch period is not under test.
            assert!(log.elapsed < WATCH_PERIOD);
        }
        log.drain();
        for (line, (index, end)) in written {
            let count = log.lines.iter().filter(|it| **it == line).count();
            let is_reported = log.skipped.iter().any(|(file, from)| *file == index && *from < end);
            assert!(count == 1 || (count == 0 && is_reported), "seed {seed}: {line}: {count}");
        }
        assert!(
            log.lines.iter().all(|it| it == "header" || it.starts_with("line ")),
            "seed {seed}"
        );
        if polls_each_rotation && !has_many_writers && !is_restarted {
            assert!(log.skipped.is_empty(), "seed {seed}: {:?}", log.skipped);
        }
    }
}
