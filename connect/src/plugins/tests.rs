use super::*;
use crate::api::Role;
use crate::api::config::Config;

#[test]
fn resolves_full_name_simple_name_and_alias() {
    let plugins = Plugins::builtin();
    let class = "org.apache.kafka.connect.file.FileStreamSourceConnector";
    for name in [class, "FileStreamSourceConnector", "FileStreamSource"] {
        let (found, connector) = plugins.connector(name).unwrap();
        assert_eq!((found, connector.kind()), (class, PluginKind::Source));
    }
    for name in ["FileStream", "", "org.apache.kafka.connect.file.FileStreamSource"] {
        assert!(plugins.connector(name).is_none(), "{name}");
    }
}

#[test]
fn creates_and_describes_every_listed_plugin() {
    let plugins = Plugins::builtin();
    let none = Config::new();
    for info in plugins.list() {
        match info.kind {
            PluginKind::Source | PluginKind::Sink => {
                assert!(plugins.connector(info.class).is_some());
            }
            PluginKind::Converter => {
                assert!(plugins.converter(info.class, Role::Key, &none).is_ok());
            }
            PluginKind::HeaderConverter => {
                assert!(plugins.header_converter(info.class, &none).is_ok());
            }
        }
        assert!(plugins.config_def(info.class).is_some(), "{}", info.class);
    }
}

#[test]
fn output_topics_reflect_transformations() {
    let written = |more: &[(&str, &str)]| {
        let source = [("connector.class", "FileStreamSource"), ("topic", " lines ")];
        let config = source.iter().chain(more).map(|(k, v)| ((*k).to_owned(), (*v).to_owned()));
        Plugins::builtin().uses(&config.collect()).topics_written
    };
    assert_eq!(written(&[]), ["lines"]);
    let by_regex = [
        ("transforms", "a"),
        ("transforms.a.type", "RegexRouter"),
        ("transforms.a.regex", ".*"),
        ("transforms.a.replacement", "raw-$0"),
    ];
    assert_eq!(written(&by_regex), ["raw-lines"]);
    assert!(written(&[("transforms", "a"), ("transforms.a.type", "TimestampRouter")]).is_empty());
}

#[test]
fn rejects_invalid_converter_configuration() {
    let config = Config::from([("schemas.enable".to_owned(), "maybe".to_owned())]);
    let error = Plugins::builtin().converter("Json", Role::Value, &config).unwrap_err();
    assert!(error.to_string().contains("schemas.enable"), "{error}");
    let error = Plugins::builtin().converter("Avro", Role::Value, &config).unwrap_err();
    assert!(error.to_string().starts_with("Class Avro could not be found. Java plugins"));
}

#[test]
fn names_alternative_to_known_java_plugin() {
    assert!(Plugins::builtin().not_found("io.debezium.transforms.Filter").contains("predicate"));
}

#[test]
fn resolves_the_former_name_of_the_binary_data_converter() {
    let def = Plugins::builtin().config_def("io.debezium.converters.ByteBufferConverter");
    assert!(def.unwrap().key("delegate.converter.type").is_some());
}
