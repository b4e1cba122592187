//! Edits, backups and rotations to arbitrary names.

use std::io::Write;
use std::time::Duration;

use super::rotation::WATCH_PERIOD;
use super::*;

const PATH: &str = "app.log";

/// A directory and the reader of its file [`PATH`]. Each step takes three simulated seconds.
struct Input {
    dir: tempfile::TempDir,
    reader: TextReader,
    started: Instant,
    elapsed: Duration,
}

impl Input {
    /// Creates the file with `text`, whose complete lines are read.
    fn new(text: &str) -> Input {
        let dir = tempfile::tempdir().unwrap();
        let reader = TextReader::new(&dir.path().join(PATH), Some(UTF_8), 0, None);
        let mut input = Input { dir, reader, started: Instant::now(), elapsed: Duration::ZERO };
        input.write(PATH, text);
        input.drain().unwrap();
        input
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn set_modified(&self, name: &str, since_epoch: Duration) {
        let file = File::options().append(true).open(self.path(name)).unwrap();
        file.set_modified(SystemTime::UNIX_EPOCH + since_epoch).unwrap();
    }

    /// Creates a file, or overwrites it in place.
    fn write(&mut self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), content).unwrap();
        self.elapsed += Duration::from_secs(3);
        self.set_modified(name, self.elapsed);
    }

    fn rename(&self, from: &str, to: &str) {
        std::fs::rename(self.path(from), self.path(to)).unwrap();
    }

    fn save_by_rename(&mut self, text: &str) {
        self.write("temporary", text);
        self.rename("temporary", PATH);
    }

    fn restart(&mut self) {
        let old = &self.reader;
        self.reader = TextReader::new(&old.path, old.encoding, old.position(), old.checksum())
            .with_origin(old.origin());
    }

    fn drain(&mut self) -> Result<Vec<String>, ReadError> {
        let mut texts = Vec::new();
        for _ in 0..20 {
            self.elapsed += Duration::from_secs(3);
            let (lines, seen) = self.reader.read_at_time(100, self.started + self.elapsed)?;
            texts.extend(lines.iter().map(|line| line.text.to_string()));
            if matches!(seen, Seen::End { .. } | Seen::Missing) {
                return Ok(texts);
            }
        }
        panic!("the reader does not become idle");
    }

    #[track_caller]
    fn expect(&mut self, lines: &[&str], skipped: &[Skipped]) {
        assert_eq!(self.drain().unwrap(), lines);
        assert_eq!(self.reader.take_skipped(), skipped);
    }

    fn skipped(&self, name: &str, position: u64) -> Skipped {
        Skipped::Bytes { file: Some(self.path(name)), position }
    }
}

#[test]
fn restart_continues_in_corrected_file_instead_of_its_backup() {
    for backup in ["app.log.bak", "app.log~"] {
        let mut input = Input::new("one\n");
        input.write(PATH, b"one\ncaf\xe9\n");
        input.drain().unwrap_err();
        input.rename(PATH, backup);
        input.write(PATH, "one\ncafe\n");
        input.restart();
        input.expect(&["cafe"], &[]);
    }
}

#[test]
fn error_names_the_renamed_file() {
    let mut input = Input::new("one\n");
    input.write(PATH, b"one\ncaf\xe9\n");
    input.rename(PATH, "app.log.old");
    input.write(PATH, "two\n");
    input.restart();
    let error = input.drain().unwrap_err().to_string();
    assert!(error.contains("app.log.old is not UTF-8"), "{error}");
}

#[test]
fn restart_after_dated_backup_reads_only_new_rows() {
    for is_exported_after_start in [false, true] {
        let mut input = Input::new("id\n1\n");
        input.rename(PATH, "app.log.20260301");
        input.restart();
        if is_exported_after_start {
            input.expect(&[], &[]);
        }
        input.write(PATH, "id\n1\n2\n");
        input.expect(&["2"], &[]);
    }
}

#[test]
fn reports_compressed_file_whether_or_not_its_inode_is_reused() {
    for compressed in ["app.log.1.gz", "app-2026-03-01.log.gz"] {
        for is_reused in [false, true] {
            let mut input = Input::new("one\n");
            input.write(compressed, "compressed");
            if is_reused {
                input.write(PATH, "two\n");
            } else {
                input.save_by_rename("two\n");
            }
            input.restart();
            input.expect(&["two"], &[Skipped::Unknown { position: 4 }]);
        }
    }
}

#[test]
fn reports_middle_file_of_two_rotations_but_not_another_log() {
    for is_copied in [false, true] {
        let mut input = Input::new("one\n");
        if is_copied {
            input.write("app.2026-03-01.log", "one\n");
        } else {
            input.rename(PATH, "app.2026-03-01.log");
        }
        input.write("app.2026-03-02.log", "two\n");
        input.write("app-2.log", "unrelated\n");
        input.write(PATH, "three\n");
        input.restart();
        let skipped = input.skipped("app.2026-03-02.log", 0);
        input.expect(&["three"], &[skipped]);
    }
}

#[test]
fn replaced_input_is_not_reported_because_of_an_old_rotation_or_another_log() {
    let mut input = Input::new("one\n");
    input.write("app.log.1", "old\n");
    input.set_modified("app.log.1", Duration::ZERO);
    input.write("app-2.log", "unrelated\n");
    input.save_by_rename("two\n");
    input.restart();
    input.expect(&["two"], &[]);
}

#[test]
fn unterminated_line_is_not_reported_if_edited_copy_has_it() {
    let mut input = Input::new("Laeb\nVltava");
    input.save_by_rename("Labe\nVltava");
    input.expect(&["Labe"], &[]);

    input.rename(PATH, "app.log~");
    input.write(PATH, "Odra\nVltava\nMorava");
    input.expect(&["Odra", "Vltava"], &[]);
    input.restart();
    input.expect(&[], &[]);

    input.write("app.log.bak", "Odra\nVltava\nMorava");
    input.write(PATH, "Dyje\nVltava\nMorava");
    input.expect(&["Dyje", "Vltava"], &[]);
}

#[test]
fn reports_only_line_of_old_file_unless_replacement_continues_it() {
    let mut input = Input::new("on");
    input.save_by_rename("one");
    input.expect(&[], &[]);
    input.rename(PATH, "app.log.1");
    input.write(PATH, "two\n");
    let skipped = input.skipped("app.log.1", 0);
    input.expect(&["two"], &[skipped]);
}

#[test]
fn does_not_reread_renamed_file_that_is_overwritten() {
    let mut input = Input::new("one\n");
    input.rename(PATH, "app.log.1");
    input.write(PATH, "");
    input.expect(&[], &[]);
    input.write("app.log.1", "random\nbytes\n");
    input.expect(&[], &[Skipped::Unknown { position: 4 }]);
    input.write(PATH, "two\n");
    input.expect(&["two"], &[]);
}

#[test]
fn closes_deleted_file_when_it_stops_growing() {
    for has_replacement in [false, true] {
        let mut input = Input::new("one\n");
        let mut writer = File::options().append(true).open(input.path(PATH)).unwrap();
        std::fs::remove_file(input.path(PATH)).unwrap();
        if has_replacement {
            input.write(PATH, "");
        }
        input.expect(&[], &[]);
        input.elapsed += WATCH_PERIOD;
        writer.write_all(b"two\n").unwrap();
        input.expect(&["two"], &[]);
        assert_eq!(input.reader.open_files().len(), 1 + usize::from(has_replacement));

        input.elapsed += WATCH_PERIOD;
        assert!(input.reader.has_file_to_close(input.started + input.elapsed));
        input.expect(&[], &[]);
        assert_eq!(input.reader.open_files().len(), usize::from(has_replacement));
        input.write(PATH, "three\n");
        input.expect(&["three"], &[]);
    }
}

#[test]
fn continues_at_path_after_stale_file_handle() {
    let mut input = Input::new("one\n");
    input.save_by_rename("one\ntwo\n");
    // A local file system never returns this error.
    let source = io::ErrorKind::StaleNetworkFileHandle.into();
    input.reader.failure = Some(ReadError::Io { path: input.path(PATH), source });
    input.expect(&["two"], &[]);
    assert_eq!(input.reader.open_files().len(), 1);
}

#[test]
fn reports_copy_after_truncation_if_at_most_a_header_was_read() {
    for header in ["", "id\n"] {
        let mut input = Input::new(header);
        input.write("app.log.2", format!("{header}1\n"));
        input.write("app.log.1", format!("{header}2\n"));
        input.write(PATH, format!("{header}3\n"));
        input.write("app.log.20260301", format!("{header}3\n"));
        input.restart();
        let skipped = ["app.log.1", "app.log.2"].map(|it| input.skipped(it, header.len() as u64));
        input.expect(&["3"], &skipped);
    }
}

#[test]
fn reports_compressed_file_once_if_only_an_empty_file_was_seen() {
    let mut input = Input::new("");
    input.write(PATH, "");
    input.write("app.log.1.gz", "compressed after the rotation");
    input.restart();
    input.expect(&[], &[Skipped::Unknown { position: 0 }]);
    input.write(PATH, "one\n");
    input.restart();
    input.expect(&["one"], &[]);
}
