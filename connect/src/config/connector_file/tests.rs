use super::*;

fn parse(text: &str) -> Result<ConnectorFile, String> {
    ConnectorFile::parse(Path::new("c"), text.into()).map_err(|error| error.to_string())
}

#[test]
fn parses_all_three_file_formats() {
    for text in [
        "name=a\ntasks.max=2",
        "\u{feff}name = a \r\ntasks.max: 2\r\n",
        r#"{"name":"a","tasks.max":"2"}"#,
        "\u{feff}\r\n{\"name\":\"a\",\"config\":{\"tasks.max\":2},\"initial_state\":null}",
        r#"{"config":{"name":"a","tasks.max":2},"tasks":[],"type":"source"}"#,
    ] {
        let connector = parse(text).unwrap();
        let expected = [("name", "a"), ("tasks.max", "2")].map(|(k, v)| (k.into(), v.into()));
        assert_eq!(connector.file.config, Config::from(expected), "{text}");
        assert_eq!((connector.name.as_str(), connector.initial_state), ("a", None));
    }
    let paused = parse(r#"{"name":"a","config":{},"initial_state":"paused"}"#).unwrap();
    assert_eq!(paused.initial_state, Some(TargetState::Paused));
}

#[test]
fn errors_include_line_number() {
    for (text, expected) in [
        ("topic=a", "c: Invalid value for configuration name: a connector needs a name"),
        ("{\"name\":\"a\",\n}", "trailing comma at line 2"),
        ("{\"name\":\"a\",\n\"topics\" : [\"b\"]}", "c:2: Invalid value for configuration topics"),
        (
            "{\"name\":\"a\",\n\"config\":{\"name\":\"b\"}}",
            "c:2: Invalid value for configuration name",
        ),
        ("{\"name\":\"a\",\"config\":{},\n\n\"initial_state\":\"on\"}", "c:3: "),
        ("name=a\n\n# c\nfile=C:\\users", "in line 4"),
    ] {
        let error = parse(text).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn json_with_leading_comment_is_not_parsed_as_properties() {
    let error = ConnectorFile::parse(Path::new("c.json"), "// mine\n{}".into()).unwrap_err();
    assert!(error.to_string().contains("as JSON: expected value at line 1"), "{error}");
}
