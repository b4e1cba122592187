use super::*;

fn check(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    let config = config(pairs);
    let settings = WorkerSettings::new(Config::new()).unwrap();
    let infos = validate(&Plugins::builtin(), &settings, &config);
    let problems = infos.problems();
    assert_eq!(infos.error_count, problems.len());
    problems.into_iter().map(|problem| (problem.key, problem.message)).collect()
}

fn config(pairs: &[(&str, &str)]) -> Config {
    pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect()
}

const SINK: [(&str, &str); 4] = [
    ("name", "a"),
    ("connector.class", "FileStreamSink"),
    ("topics", "counts"),
    ("file", "out.txt"),
];

fn sink_with(more: &[(&'static str, &'static str)]) -> Vec<(String, String)> {
    let mut pairs = SINK.to_vec();
    pairs.extend(more);
    check(&pairs)
}

#[test]
fn accepts_valid_config() {
    assert_eq!(sink_with(&[]), []);
    assert_eq!(sink_with(&[("line.format", r"{key}\t{value}")]), []);
}

#[test]
fn rejects_unresolvable_references() {
    for value in ["${env:FILE}", "a-${secrets:files:name}.txt"] {
        let problems = sink_with(&[("file", value)]);
        assert_eq!(problems[0].0, "file", "{problems:?}");
        assert!(problems[0].1.contains("no config provider"), "{problems:?}");
    }
    for text in ["${a}", "$a:b", "${", "${:}", "{a:b}"] {
        assert_eq!(sink_with(&[("file", text)]), [], "{text}");
    }
}

#[test]
fn errors_name_invalid_key() {
    for (key, value) in [
        ("value.converter", "Avro"),
        ("tasks.max", "0"),
        ("line.format", "{word}"),
        ("errors.deadletterqueue.topic.name", "counts"),
        ("topics", "a,,b"),
        ("transforms", ","),
        ("topics.regex", "a.*"),
        ("file", ""),
        ("consumer.override.max.poll.records", "many"),
        ("producer.override.acks", "0"),
    ] {
        let problems = sink_with(&[(key, value)]);
        assert_eq!(problems.len(), 1, "{problems:?}");
        assert_eq!(problems[0].0, key);
    }
}

#[test]
fn reports_missing_or_unknown_class() {
    assert_eq!(check(&[("name", "a")])[0].0, "connector.class");
    let problems = check(&[("name", "a"), ("connector.class", "Jdbc")]);
    assert_eq!(problems.len(), 1);
    assert!(problems[0].1.contains("matches Jdbc"), "{}", problems[0].1);
    assert!(problems[0].1.contains("FileStreamSinkConnector"));
}

#[test]
fn class_of_disabled_feature_reports_build_command() {
    let mut plugins = Plugins::builtin();
    plugins.add_missing("io.example.JdbcSinkConnector", "jdbc");
    plugins.add_missing("io.example.AvroConverter", "avro");
    let settings = WorkerSettings::new(Config::new()).unwrap();
    for (wish, feature) in
        [(("connector.class", "JdbcSink"), "jdbc"), (("key.converter", "Avro"), "avro")]
    {
        let problems =
            validate(&plugins, &settings, &config(&[&SINK[..], &[wish]].concat())).problems();
        assert!(problems[0].message.contains(&format!("--features {feature}`")), "{problems:?}");
    }
}

#[test]
fn transformation_error_names_key() {
    let cast =
        [("transforms", "a"), ("transforms.a.type", "Cast$Key"), ("transforms.a.spec", "int8")];
    assert_eq!(sink_with(&cast), []);
    for (invalid, key, words) in [
        (("transforms", "a,b"), "transforms.b.type", "Missing required"),
        (("transforms", "a, a"), "transforms", "twice"),
        (("transforms.a.type", "Cast"), "transforms.a.type", "Cast$Key or Cast$Value"),
        (("transforms.a.type", "Unwrap"), "transforms.a.type", "could not be found"),
        (("transforms.a.type", "InsertField$Key"), "transforms.a.type", "no field is named"),
        (("transforms.a.spec", "id:long"), "transforms.a.spec", "int64"),
        (("transforms.a.predicate", "p"), "transforms.a.predicate", "does not name p"),
        (("transforms.a.negate", "true"), "transforms.a.negate", "no predicate"),
        (("predicates", "p"), "predicates.p.type", "Missing required"),
    ] {
        let problems = sink_with(&[&cast[..], &[invalid]].concat());
        assert!(matches!(&problems[..], [(k, m)] if k == key && m.contains(words)), "{problems:?}");
    }
}

#[test]
fn detects_misspelled_keys() {
    let mut pairs = SINK.to_vec();
    pairs.extend([("flie", "a"), ("value.converter.schemas.enable", "false")]);
    pairs.push(("vltava.dev/object", "shop/in/u-1"));
    assert_eq!(
        unknown_keys(&Plugins::builtin(), &config(&pairs)),
        ["flie", "value.converter.schemas.enable"]
    );
    pairs.push(("value.converter", "JsonConverter"));
    assert_eq!(unknown_keys(&Plugins::builtin(), &config(&pairs)), ["flie"]);
}

#[test]
fn resolves_class_with_trailing_space() {
    let config = config(&[(CONNECTOR_CLASS, "FileStreamSink ")]);
    assert!(def_of(&Plugins::builtin(), &config).unwrap().key("file").is_some());
}

#[test]
fn checks_exactly_once_after_other_keys_are_valid() {
    let source = |tasks| {
        check(&[
            ("name", "a"),
            ("connector.class", "FileStreamSource"),
            ("topic", "t"),
            ("file", "in.txt"),
            ("exactly.once.support", "required"),
            ("tasks.max", tasks),
        ])
    };
    for (tasks, key) in [("many", "tasks.max"), ("1", "exactly.once.support")] {
        assert_eq!(Vec::from_iter(source(tasks).into_iter().map(|(key, _)| key)), [key]);
    }
}

#[test]
fn suggests_unset_keys_of_the_connector_and_its_converters() {
    let mut pairs = SINK.to_vec();
    pairs.extend([
        ("line.fromat", "{key}"),
        ("value.converter", "JsonConverter"),
        ("value.converter.schema.enable", "false"),
        ("topic", "resembles a key that is set"),
        ("unrelated.option", "1"),
    ]);
    let problems = misspelt_keys(&Plugins::builtin(), &config(&pairs));
    assert_eq!(
        problems.iter().map(|problem| problem.message.as_str()).collect::<Vec<_>>(),
        [
            r#"unknown key "line.fromat"; did you mean "line.format"?"#,
            r#"unknown key "value.converter.schema.enable"; did you mean "value.converter.schemas.enable"?"#,
        ]
    );
}

#[test]
fn suggests_the_key_that_an_unknown_key_is_a_prefix_of() {
    let mut pairs = SINK.to_vec();
    pairs.push(("errors.deadletterqueue.topic", "failed"));
    let problems = misspelt_keys(&Plugins::builtin(), &config(&pairs));
    assert_eq!(
        problems.iter().map(|problem| problem.message.as_str()).collect::<Vec<_>>(),
        [
            r#"unknown key "errors.deadletterqueue.topic"; did you mean "errors.deadletterqueue.topic.name"?"#
        ]
    );

    pairs.push(("errors.deadletterqueue.topic.name", "failed"));
    assert!(misspelt_keys(&Plugins::builtin(), &config(&pairs)).is_empty());
}
