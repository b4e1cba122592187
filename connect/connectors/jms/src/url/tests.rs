use proptest::prelude::*;

use super::*;

fn endpoints(text: &str) -> Vec<(String, u16)> {
    Url::parse(text).unwrap().endpoints.into_iter().map(|at| (at.host, at.port)).collect()
}

#[test]
fn scheme_selects_protocol_and_port() {
    for (text, protocol, has_tls, port) in [
        ("amqp://mq", Protocol::Amqp, false, 5672),
        ("\u{feff} AMQPS://mq/ ", Protocol::Amqp, true, 5671),
        ("stomp+nio://mq", Protocol::Stomp, false, 61613),
        ("stomp+ssl://mq:7", Protocol::Stomp, true, 7),
    ] {
        let url = Url::parse(text).unwrap();
        assert_eq!((url.protocol, url.has_tls, url.endpoints[0].port), (protocol, has_tls, port));
    }
}

#[test]
fn parses_failover_lists_of_each_client() {
    for text in [
        "failover:(amqp://a:1,amqp://[::1])?failover.maxReconnectAttempts=20",
        "Failover://( amqp://a:1?amqp.idleTimeout=5 , amqp://[::1]:5672 )",
        "(amqp://a:1,amqp://[::1])?ha=true",
        "amqp://a:1, amqp://[::1],",
    ] {
        assert_eq!(endpoints(text), [("a".to_owned(), 1), ("::1".to_owned(), 5672)], "{text}");
    }
    let url = Url::parse("failover:(amqp://a?amqp.vhost=%2Fx)?jms.clientID=a%20b").unwrap();
    assert_eq!((url.client_id.unwrap(), url.virtual_host.unwrap()), ("a b".into(), "/x".into()));
}

#[test]
fn errors_suggest_a_fix_and_hide_passwords() {
    for (text, expected) in [
        ("tcp://mq:61616", "write amqp://host:5672 or stomp://host:61613"),
        ("failover:(ssl://mq:61617)", "write amqps://host:5671"),
        ("mq:5672", "must begin with amqp://"),
        ("", "names no broker"),
        ("amqp://me:hunter2@mq", "in their own keys"),
        ("amqp://me:hunter2,x@mq", "a port must be"),
        ("amqp://mq?jms.password=hunter2", "in its own key"),
        ("amqps://mq?transport.trustStorePassword=hunter2", "ssl.truststore"),
        ("amqp://mq?ha=true;sslEnabled=true", "write amqps://"),
        ("(amqps://a,amqp://b)", "the same scheme"),
        ("failover:(amqp://a", "no closing bracket"),
        ("amqp://a/orders", "no path"),
        ("amqp://a b", "a host must be"),
    ] {
        let error = Url::parse(text).unwrap_err().to_string();
        assert!(error.contains(expected) && !error.contains("hunter2"), "{text}: {error}");
    }
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn parsed_url_has_at_least_one_broker(text in "(failover:)?[(]?(amqp://|[a-zé0-9:,?&=%@)\\[\\]/ ]){0,12}") {
        if let Ok(url) = Url::parse(&text) {
            prop_assert!(!url.endpoints.is_empty() && url.endpoints.iter().all(|at| !at.host.is_empty()));
        }
    }

    #[test]
    fn broker_list_round_trips(list in prop::collection::vec(("[a-z][a-z0-9.-]{0,9}", 1..=u16::MAX), 1..5)) {
        let items: Vec<_> = list.iter().map(|(host, port)| format!("stomp://{host}:{port}")).collect();
        prop_assert_eq!(endpoints(&format!("failover:({})", items.join(","))), list);
    }
}
