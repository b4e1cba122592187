//! Validation and documentation coverage of converter keys.

use connect_api::{Plugin, Role};

use crate::platform::make;
use crate::support::assert_rejected;

pub(crate) const MANUAL: &str = include_str!("../../../../docs/guides/connect/converters.md");

#[test]
fn rejects_unsupported_and_invalid_settings() {
    let make = |settings| {
        make("Avro", Role::Value, &format!("schema.registry.url=http://127.0.0.1 {settings}"))
    };
    for (settings, words) in [
        ("schema.registry.url=", "at least one URL"),
        ("schema.registry.url=ftp://me:s3cret@127.0.0.1", "a URL must look like"),
        ("schema.registry.ssl.truststore.type=JKS", "must be PEM"),
        (
            "schema.registry.ssl.truststore.location=missing.pem",
            "location: the file cannot be read",
        ),
        ("schema.registry.ssl.truststore.location=src", "is not a file"),
        ("schema.registry.ssl.truststore.certificates=s3cret", "has no line -----BEGIN"),
        ("schema.registry.ssl.keystore.location=me.pem", "is not supported"),
        ("schema.registry.ssl.truststore.password=s3cret", "convert the trust store to PEM"),
        ("generalized.sum.type.support=true", "is not supported"),
        ("value.schema.id.serializer=com.example.Own", "use PrefixSchemaIdSerializer"),
        ("value.subject.name.strategy=com.example.Mine", "use TopicNameStrategy"),
        ("basic.auth.user.info=me:s3cret", "USER_INFO"),
        ("basic.auth.credentials.source=user_info basic.auth.user.info=s3cret", "user:password"),
        ("basic.auth.credentials.source=SASL_INHERIT", "must be URL or USER_INFO"),
    ] {
        assert!(!format!("{:?}", make(settings)).contains("s3cret"));
        assert_rejected(make(settings), words);
    }
    let good = "generalized.sum.type.support=FALSE basic.auth.credentials.source=USER_INFO \
                basic.auth.user.info=me:s3cret";
    assert!(!format!("{:?}", make(good).unwrap()).contains("s3cret"));
}

#[test]
fn every_class_and_key_is_documented() {
    for plugin in connect_formats::plugins() {
        let Plugin::Converter(class, plugin) = plugin else { panic!("{plugin:?}") };
        let keys = plugin.config_def();
        for name in keys.keys().iter().map(|key| key.name.as_str()).chain([class]) {
            assert!(MANUAL.contains(&format!("`{name}`")), "{name}");
        }
    }
}
