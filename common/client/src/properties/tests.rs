use super::*;

fn parsed(text: &str) -> Vec<(String, String)> {
    parse(text.into()).expect("readable").into_iter().collect()
}

fn pairs<const N: usize>(pairs: [(&str, &str); N]) -> Vec<(String, String)> {
    pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).into()
}

#[test]
fn parsing_matches_java() {
    let text = "# comment\n! too\n\nnode.id=1\nlog.dirs : /a\\\n   ,/b\nname\\ x=y\ntab=a\\tb\nuni=\\u00e9\nempty\nurl=http://h:1/?a=b\n";
    let expected = pairs([
        ("empty", ""),
        ("log.dirs", "/a,/b"),
        ("name x", "y"),
        ("node.id", "1"),
        ("tab", "a\tb"),
        ("uni", "é"),
        ("url", "http://h:1/?a=b"),
    ]);
    assert_eq!(parsed(text), expected);
}

#[test]
fn trims_only_unescaped_leading_whitespace() {
    assert_eq!(parsed("a =  b  "), pairs([("a", "b  ")]));
    assert_eq!(parsed("a=\\  b"), pairs([("a", "  b")]));
    assert_eq!(parsed("a=\u{a0}b"), pairs([("a", "\u{a0}b")]), "for Java it is no blank");
    assert_eq!(parsed("a\u{c}b"), pairs([("a", "b")]));
}

#[test]
fn every_kind_of_line_ending_ends_a_line() {
    for ending in ["\n", "\r", "\r\n"] {
        let text = ["# comment", "a=1", "b=\\", "  2", "", "c=3\\", "", "d=4"].join(ending);
        let expected = pairs([("a", "1"), ("b", "2"), ("c", "3"), ("d", "4")]);
        assert_eq!(parsed(&text), expected, "{ending:?}");
    }
}

#[test]
fn escapes_match_java() {
    assert_eq!(parsed("a=\\ud83d\\ude00\\q\\\\u"), pairs([("a", "😀q\\u")]));
    let error = parse("a=1\ndir=C:\\users".into()).expect_err("Java rejects it").to_string();
    assert!(error.contains("line 2") && error.contains("four hexadecimal"), "{error}");
    assert!(parse("a=\\u+123".into()).is_err() && parse("a=\\u12".into()).is_err());
}

#[test]
fn decodes_encoding_or_names_it_in_error() {
    assert_eq!(parsed("\u{feff}a=ů"), pairs([("a", "ů")]));
    assert_eq!(parse(b"a=f\xfcr".into()).unwrap()["a"], "für");
    assert!(parse(b"\xff\xfea\0".into()).unwrap_err().to_string().contains("UTF-16"));
}

#[test]
fn strips_the_bom_from_a_latin_1_file() {
    assert_eq!(parse(b"\xef\xbb\xbfa=f\xfcr".into()).unwrap()["a"], "für");
}

#[test]
fn an_escaped_trailing_space_does_not_continue_the_line() {
    for escaped in ["a=\\ \nb=4", "a=\\ \n  b=4", "a=\\ \n  # comment\nb=4"] {
        assert_eq!(parsed(escaped), pairs([("a", " "), ("b", "4")]), "{escaped:?}");
    }
}
