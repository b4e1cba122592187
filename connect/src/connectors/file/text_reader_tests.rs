use std::io::Write;
use std::time::Duration;

use super::*;

struct Fixture {
    _dir: tempfile::TempDir,
    path: PathBuf,
}

fn fixture() -> Fixture {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("lines.txt");
    Fixture { _dir: dir, path }
}

fn append(path: &Path, text: &str) {
    let mut file = File::options().append(true).create(true).open(path).unwrap();
    file.write_all(text.as_bytes()).unwrap();
}

fn reader_at(path: &Path, position: u64) -> TextReader {
    TextReader::new(path, None, position, None)
}

fn lines(reader: &mut TextReader) -> Vec<String> {
    let (lines, _) = reader.read(usize::MAX).unwrap();
    lines.into_iter().map(|line| line.text.to_string()).collect()
}

#[test]
fn reads_appended_lines_and_holds_partial_line() {
    let fixture = fixture();
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(reader.read(10).unwrap(), (vec![], Seen::Missing));
    append(&fixture.path, "one\r\n\ntwo");
    assert_eq!(lines(&mut reader), ["one", ""]);
    assert_eq!(reader.position(), 6);
    assert_eq!(reader.read(10).unwrap(), (vec![], Seen::End { unfinished: 3 }));
    append(&fixture.path, "2\nthree\n");
    assert_eq!(lines(&mut reader), ["two2", "three"]);
    let length = std::fs::metadata(&fixture.path).unwrap().len();
    assert_eq!(reader.position(), length);
}

#[test]
fn resumes_at_position_with_bounded_batches() {
    let fixture = fixture();
    append(&fixture.path, "a\nbb\nccc\ndddd\n");
    let mut reader = reader_at(&fixture.path, 2);
    let (lines, seen) = reader.read(2).unwrap();
    assert_eq!(seen, Seen::More);
    assert_eq!((lines[1].text.as_str(), lines[1].end), ("ccc", 9));
    let (lines, seen) = reader.read(2).unwrap();
    assert_eq!((lines.len(), seen), (1, Seen::End { unfinished: 0 }));
}

#[test]
fn rereads_truncated_file_after_second_check() {
    let fixture = fixture();
    append(&fixture.path, "one\ntwo\n");
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(lines(&mut reader).len(), 2);
    std::fs::write(&fixture.path, "new\n").unwrap();
    assert_eq!(lines(&mut reader), Vec::<String>::new());
    assert_eq!(lines(&mut reader), ["new"]);
}

#[test]
fn continues_after_slow_in_place_copy() {
    let fixture = fixture();
    append(&fixture.path, "one\ntwo\nthree\n");
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(lines(&mut reader).len(), 3);
    std::fs::write(&fixture.path, "one\n").unwrap();
    assert_eq!(lines(&mut reader), Vec::<String>::new());
    append(&fixture.path, "two\n");
    assert_eq!(lines(&mut reader), Vec::<String>::new());
    append(&fixture.path, "three\nfour\n");
    assert_eq!(lines(&mut reader), ["four"]);
}

#[test]
fn rereads_file_shorter_than_stored_position() {
    let fixture = fixture();
    append(&fixture.path, "one\n");
    let mut reader = reader_at(&fixture.path, 1000);
    let mut read = Vec::new();
    while read.is_empty() {
        std::thread::sleep(Duration::from_millis(20));
        read = lines(&mut reader);
    }
    assert_eq!(read, ["one"]);
    assert_eq!(reader.position(), 4);
}

#[test]
fn continues_in_edited_copy() {
    let fixture = fixture();
    append(&fixture.path, "one\ntwo\n");
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(lines(&mut reader).len(), 2);
    let copy = fixture.path.with_extension("new");
    std::fs::write(&copy, "one\ntwo\nthree\n").unwrap();
    std::fs::rename(&copy, &fixture.path).unwrap();
    assert_eq!(lines(&mut reader), ["three"]);
}

#[test]
fn drains_rotated_file_before_new_file() {
    let fixture = fixture();
    append(&fixture.path, "one\n");
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(lines(&mut reader), ["one"]);
    append(&fixture.path, "two\n");
    std::fs::rename(&fixture.path, fixture.path.with_extension("1")).unwrap();
    append(&fixture.path, "different\nfile\n");
    assert_eq!(lines(&mut reader), ["two"]);
    lines(&mut reader);
    assert_eq!(lines(&mut reader), ["different", "file"]);
}

#[test]
fn late_terminator_of_delivered_last_line_adds_no_line() {
    let fixture = fixture();
    append(&fixture.path, "one\ntwo");
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(lines(&mut reader), ["one"]);
    let rest = reader.take_rest().unwrap().unwrap();
    assert_eq!((rest.text.as_str(), rest.end), ("two", 7));
    assert_eq!(reader.take_rest().unwrap(), None);
    append(&fixture.path, "\n\nthree\n");
    assert_eq!(lines(&mut reader), ["", "three"]);
    // The same applies to a reader that starts after the unterminated line.
    assert_eq!(lines(&mut reader_at(&fixture.path, 7)), ["", "three"]);
}

#[test]
fn rejects_directories_and_oversized_lines() {
    let fixture = fixture();
    let dir = fixture.path.parent().unwrap().to_owned();
    let error = reader_at(&dir, 0).read(1).unwrap_err();
    assert!(matches!(error, ReadError::NotAFile { .. }), "{error}");
    let long = "x".repeat(MAX_LINE_BYTES + 1);
    std::fs::write(&fixture.path, format!("one\r\ntwo\rthree\n{long}")).unwrap();
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(lines(&mut reader), ["one", "two", "three"]);
    let error = reader.read(1).unwrap_err();
    assert!(matches!(error, ReadError::LineTooLong { line: 4, .. }), "{error}");
}

#[test]
fn carriage_return_ends_line_except_at_end_of_input() {
    let fixture = fixture();
    append(&fixture.path, "one\rtwo\r");
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(lines(&mut reader), ["one"]);
    append(&fixture.path, "\nthree\r\rfour\n");
    assert_eq!(lines(&mut reader), ["two", "three", "", "four"]);
}

#[test]
fn accepts_trailing_carriage_return_in_finished_file() {
    let fixture = fixture();
    append(&fixture.path, "one\rtwo\r");
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(lines(&mut reader), ["one"]);
    assert_eq!(reader.take_rest().unwrap().unwrap().text, "two");
    append(&fixture.path, "\nthree\n");
    assert_eq!(lines(&mut reader), ["three"]);
}

#[test]
fn lone_bom_is_not_a_partial_line() {
    let fixture = fixture();
    append(&fixture.path, "\u{feff}");
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(reader.read(10).unwrap(), (vec![], Seen::End { unfinished: 0 }));
    assert_eq!(reader.take_rest().unwrap(), None);
    append(&fixture.path, "one\n");
    assert_eq!(lines(&mut reader), ["one"]);
}

#[test]
fn resumes_after_split_utf16_line_feed() {
    let fixture = fixture();
    let text: Vec<u8> = "\u{feff}a\nb\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(&fixture.path, &text).unwrap();
    assert_eq!(lines(&mut reader_at(&fixture.path, 5)), ["b"]);
    assert_eq!(lines(&mut reader_at(&fixture.path, 0)), ["a", "b"]);
}

#[test]
fn lines_are_numbered_across_chunks() {
    let fixture = fixture();
    let line = format!("{}\r\n", "x".repeat(CHUNK_BYTES - 1));
    std::fs::write(&fixture.path, [line.repeat(3).as_bytes(), b"\xff\n"].concat()).unwrap();
    let mut reader = TextReader::new(&fixture.path, Some(UTF_8), 0, None);
    assert_eq!(lines(&mut reader).len(), 3);
    let error = reader.read(1).unwrap_err();
    assert!(matches!(error, ReadError::OtherEncoding { line: 4, .. }), "{error}");
    let mut reader = reader_at(&fixture.path, 0);
    assert_eq!(lines(&mut reader)[3], "\u{fffd}");
    assert_eq!(reader.garbled(), Some("line 4 is not UTF-8 text"));
}

#[test]
fn reports_byte_position_for_distant_line() {
    let fixture = fixture();
    let far = (1 << 30) + 1;
    File::create(&fixture.path).unwrap().set_len(far).unwrap();
    File::options().append(true).open(&fixture.path).unwrap().write_all(b"a\xff\n").unwrap();
    let mut reader = reader_at(&fixture.path, far);
    assert_eq!(lines(&mut reader), ["a\u{fffd}"]);
    assert_eq!(reader.garbled(), Some("the line at byte 1073741825 is not UTF-8 text"));
}

#[test]
fn finds_unread_end_of_a_file_that_was_rotated_before_the_start() {
    for unread in ["", "two\n"] {
        let fixture = fixture();
        append(&fixture.path.with_extension("txt.2"), "an older file\n");
        append(&fixture.path, "one\n");
        let mut reader = reader_at(&fixture.path, 0);
        assert_eq!(lines(&mut reader), ["one"]);
        append(&fixture.path, unread);
        let rotated = fixture.path.with_extension("txt.1");
        std::fs::rename(&fixture.path, &rotated).unwrap();
        append(&fixture.path, "three\n");

        let mut reader = TextReader::new(&fixture.path, None, reader.position(), reader.checksum());
        // The first read only suspects a replacement.
        assert_eq!([lines(&mut reader), lines(&mut reader)].concat(), ["three"]);
        let skipped = Skipped::Bytes { file: Some(rotated), position: 4 };
        assert_eq!(reader.take_skipped().pop(), (!unread.is_empty()).then_some(skipped));
    }
}
