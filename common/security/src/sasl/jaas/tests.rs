use super::*;

#[test]
fn parses_words_quotes_escapes_and_comments() {
    let text =
        "a.b.PlainLoginModule /* x */ Required // y\n username=al-1 password='p\"\\t\\101\\\\;' ;";
    let entry = parse(text).unwrap();
    assert_eq!(entry.class(), "PlainLoginModule");
    assert_eq!(entry.options["username"], "al-1");
    assert_eq!(entry.options["password"], "p\"\tA\\;");
    assert!(!format!("{entry:?}").contains("al-1"));
}

#[test]
fn error_has_position_and_no_secret() {
    let error = |text| parse(text).unwrap_err().to_string();
    let open = "line 2, column 3: expected a closing quote on this line";
    assert_eq!(error("M required\np=\"secret;"), open);
    assert_eq!(
        error("M required p=a"),
        "line 1, column 15: expected an option, or `;` after the last one"
    );
    assert!(error("M p=a;").contains("required"));
    assert!(error("M required; N required;").contains("only one"));
    assert!(error("").contains("a login module"));
}

#[test]
fn parses_file_sections() {
    let sections = parse_file("KafkaServer { M required a=b; N optional; };\nx.Y {};").unwrap();
    assert_eq!((sections["KafkaServer"].len(), sections["x.Y"].len()), (2, 0));
    assert!(parse_file("A { M required; }").is_err());
    assert!(parse_file("A {}; A {};").is_err());
}

#[test]
fn entries_round_trip_and_parser_never_panics() {
    let mut random = fastrand::Rng::with_seed(86);
    let signs: Vec<char> = "ab7=;{}\"'/*\\ \n\rž\0".chars().collect();
    let mut text = || (0..random.usize(..12)).map(|_| signs[random.usize(..signs.len())]).collect();
    for _ in 0..2000 {
        let entry = Entry { module: text(), options: [(text(), text()), (text(), text())].into() };
        assert_eq!(parse(&entry.to_text()), Ok(entry));
        let any: String = text();
        assert!(parse(&any).is_err() && parse_file(&format!("A {{ {any}=")).is_err());
    }
}
