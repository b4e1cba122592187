//! Several URLs, of which some do not answer.

use std::net::TcpListener;

use e2e::link::{Carries, Link};
use e2e::search::Search;
use serde_json::json;

use super::sink::{CONFLUENT, Sink, config, connector, record};

pub(super) async fn fails_over_to_next_url(search: &Search) {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let broken = Link::to(search.address()).unwrap();
    broken.carry(Carries::NoAnswers);
    let urls = format!("http://{}, http://{}/", silent.local_addr().unwrap(), broken.address());
    let problems = connector(CONFLUENT).validate_live(&config(&urls, "read.timeout.ms=100"));
    assert!(problems[0].1.contains("no answer from"), "{problems:?}");

    let urls = format!("http://{},{}/", broken.address(), search.url());
    let keys = "external.resource.usage=INDEX;topic.to.external.resource.mapping=t:listed";
    let config = config(&urls, keys);
    let problems = connector(CONFLUENT).validate_live(&config);
    assert!(problems[0].1.contains("listed does not exist"), "{problems:?}");
    search.request("PUT", "/listed", "").unwrap();
    assert_eq!(connector(CONFLUENT).validate_live(&config), []);
    let records: Vec<_> =
        (0..50).map(|n| record("t", n, &n.to_string(), json!({ "n": n }))).collect();
    Sink::with_class(CONFLUENT, &config).await.write(&records).await;
    assert_eq!(search.count("listed").unwrap(), 50);
}
