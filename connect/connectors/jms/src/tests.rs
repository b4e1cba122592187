//! Tests of typical configurations.

use connect_api::Connector;
use connect_api::config::Config;

use super::*;

pub(crate) fn config(changes: &str) -> Config {
    let usual = "java.naming.provider.url=amqp://mq;jms.destination.name=orders;kafka.topic=orders";
    let pairs = usual.split(';').chain(changes.split(';')).filter_map(|pair| pair.split_once('='));
    pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

#[test]
fn accepts_java_only_keys() {
    let config = config(
        "java.naming.factory.initial=org.apache.qpid.jms.jndi.JmsInitialContextFactory;confluent.license=;max.poll.duration=5;\
         jms.destination.type= Queue ;jms.session.acknowledge.mode=AUTO;character.encoding=utf-8;jms.message.format=JSON;\
         jms.producer.delivery.mode=NON_PERSISTENT;exactly.once.enabled=False;activemq.url=stomp://mq",
    );
    for names in [&JNDI, &ACTIVEMQ] {
        assert_eq!(JmsSourceConnector(names).validate(&config), []);
        assert_eq!(JmsSinkConnector(names).validate(&config), []);
    }
}

#[test]
fn error_names_key_without_password() {
    const SHARED: &str = "jms.destination.type=topic;jms.subscription.shared=true";
    for (changes, key) in [
        ("java.naming.provider.url=tcp://me:hunter2@mq:61616", JNDI.url),
        ("java.naming.security.credentials=hunter2", JNDI.user),
        ("jms.destination.name= ", "jms.destination.name"),
        ("jms.subscription.durable=true", "jms.destination.type"),
        (SHARED, "jms.subscription.name"),
        (&format!("{SHARED};java.naming.provider.url=stomp://mq"), "jms.subscription.shared"),
        ("character.encoding=ISO-8859-1", "character.encoding"),
        ("use.permissive.schema=true", "use.permissive.schema"),
        ("ssl.truststore.password=hunter2", "ssl.truststore.password"),
        ("java.naming.provider.url=amqps://mq;ssl.ca.location=ca.pem", "ssl.ca.location"),
    ] {
        let problems = JmsSourceConnector(&JNDI).validate(&config(changes));
        let (found, text) = &problems[0];
        assert!(
            found == key && text.contains(key) && !text.contains("hunter2"),
            "{changes}: {text}"
        );
    }
}

#[test]
fn topic_has_one_task_unless_subscription_is_shared() {
    let tasks =
        |changes| JmsSourceConnector(&JNDI).task_configs(&config(changes), 3).unwrap().len();
    assert_eq!(tasks(""), 3);
    assert_eq!(tasks("jms.destination.type=topic"), 1);
    assert_eq!(
        tasks("jms.destination.type=topic;jms.subscription.shared=true;jms.subscription.name=a"),
        3
    );
}
