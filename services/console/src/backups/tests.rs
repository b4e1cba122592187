use std::time::Duration;

use broker_testing::TestBroker;
use broker_testing::protected::ProtectedBroker;
use client::{Client, ClientConfig, NewTopic};
use reqwest::Method;
use tempfile::TempDir;
use transport::Properties;

use super::RESTORE_PREFIX;
use crate::ConsoleConfig;
use crate::guard::tests::Browser;

fn archive_configs(store: &TempDir) -> [(&str, &str); 2] {
    [("archive.url", store.path().to_str().unwrap()), ("archive.interval.ms", "200")]
}

async fn open(config: ConsoleConfig) -> Browser {
    let mut browser = Browser::new(config, &Properties::new()).await;
    browser.open("/backups").await;
    browser
}

/// Reloads a page until it contains `text`.
async fn page_with(browser: &Browser, path: &str, text: &str) -> String {
    let mut page = String::new();
    let shown = async {
        while !page.contains(text) {
            tokio::time::sleep(Duration::from_millis(100)).await;
            page = browser.request(Method::GET, path).send().await.unwrap().text().await.unwrap();
        }
    };
    let result = tokio::time::timeout(Duration::from_mins(2), shown).await;
    assert!(result.is_ok(), "{text} in {page}");
    page
}

/// Submits a form, asserts the status and returns the body.
async fn submit(browser: &Browser, path: &str, form: &str, status: u16) -> String {
    let response = browser.request(Method::POST, path).body(form.to_owned()).send().await.unwrap();
    let actual = response.status();
    let text = response.text().await.unwrap();
    assert_eq!(actual, status, "{form}: {text}");
    text
}

#[tokio::test]
async fn explains_that_the_cluster_has_no_archive() {
    let broker = TestBroker::start(&[]).await;
    let browser = open(ConsoleConfig::new(&broker.bootstrap())).await;
    let page = page_with(&browser, "/backups", "has no archive").await;
    assert!(!page.contains("Take backup"), "{page}");
    assert!(submit(&browser, "/backups", "name=first", 409).await.contains("archive.url"));
}

#[tokio::test]
async fn takes_a_backup_and_restores_a_topic_from_it() {
    let store = TempDir::new().unwrap();
    let broker = TestBroker::start(&archive_configs(&store)).await;
    let admin = Client::new(ClientConfig::new(&broker.bootstrap())).admin();
    admin.create_topics(vec![NewTopic::new("orders")]).await.unwrap().remove(0).1.unwrap();
    let browser = open(ConsoleConfig::new(&broker.bootstrap())).await;
    page_with(&browser, "/backups", "<dd>From ").await;

    submit(&browser, "/backups", "name=first", 303).await;
    page_with(&browser, "/backups", ">Taken<").await;
    assert!(submit(&browser, "/backups", "name=first", 409).await.contains("already exists"));
    assert!(submit(&browser, "/backups", "name=a/b", 400).await.contains("a name must have"));

    for form in ["", "topic=orders&time=noon", "topic=orders&backup=first&time=2026-01-31"] {
        submit(&browser, "/backups/restores", form, 400).await;
    }
    submit(&browser, "/backups/restores", "topic=orders&new_name=copy&backup=first&time=", 303)
        .await;
    let page = page_with(&browser, "/backups", ">Completed<").await;
    page_with(&browser, "/topics", ">copy</a>").await;

    let name = page[page.find(RESTORE_PREFIX).unwrap()..].split('<').next().unwrap();
    submit(&browser, "/backups/restores/delete", "name=of-a-resource", 409).await;
    submit(&browser, "/backups/restores/delete", &format!("name={name}"), 303).await;
    page_with(&browser, "/backups", "No topic has been restored").await;

    submit(&browser, "/backups/restores", "topic=%3Cimg%3E&new_name=other", 303).await;
    let page = page_with(&browser, "/backups", ">Failed<").await;
    assert!(page.contains("&lt;img&gt;") && !page.contains("<img>"), "{page}");
}

#[tokio::test]
async fn read_only_console_offers_and_accepts_no_change() {
    let store = TempDir::new().unwrap();
    let broker = TestBroker::start(&archive_configs(&store)).await;
    let config = ConsoleConfig { read_only: true, ..ConsoleConfig::new(&broker.bootstrap()) };
    let browser = open(config).await;
    let page = page_with(&browser, "/backups", "No backup has been taken").await;
    assert!(!page.contains("<dialog"), "{page}");
    for path in ["/backups", "/backups/restores", "/backups/restores/delete"] {
        assert!(submit(&browser, path, "name=a&topic=a", 403).await.contains("read-only"));
    }
}

#[tokio::test]
async fn user_without_acls_can_neither_list_nor_restore() {
    let store = TempDir::new().unwrap();
    let cluster = ProtectedBroker::start(&archive_configs(&store)).await;
    let config = ConsoleConfig {
        properties: cluster.sasl_configs("PLAIN", "ignored", "ignored"),
        ..ConsoleConfig::new(&cluster.sasl_address())
    };
    let mut browser = Browser::new(config, &Properties::new()).await;
    browser.open("/login").await;
    let response = browser.post("/login", "user=pat&password=p%22a:t").await;
    let cookie = response.headers()["set-cookie"].to_str().unwrap();
    browser.cookie = cookie.split(';').next().unwrap().to_owned();
    browser.open("/backups").await;

    page_with(&browser, "/backups", "DescribeConfigs on the cluster").await;
    submit(&browser, "/backups", "name=first", 403).await;
    assert!(submit(&browser, "/backups/restores", "topic=orders", 403).await.contains("ACL"));
}

#[tokio::test]
async fn standby_shows_its_role_and_the_backups_but_no_offline_partition() {
    let stores = [(); 2].map(|()| TempDir::new().unwrap());
    let start = async |own: &TempDir, peer: &TempDir| {
        let peer = [("archive.peer.url", peer.path().to_str().unwrap())];
        TestBroker::start(&[archive_configs(own).as_slice(), &peer].concat()).await
    };
    let primary = start(&stores[0], &stores[1]).await;
    let standby = start(&stores[1], &stores[0]).await;
    let admin = Client::new(ClientConfig::new(&primary.bootstrap())).admin();
    let promotion = archive_api::admin::change_role(archive_api::RoleChange::Promote);
    archive_api::admin::check(&admin.request(None, &promotion).await.unwrap()).unwrap();
    let browser = open(ConsoleConfig::new(&primary.bootstrap())).await;
    page_with(&browser, "/", "<dd>Primary</dd>").await;
    admin.create_topics(vec![NewTopic::new("orders")]).await.unwrap().remove(0).1.unwrap();
    submit(&browser, "/backups", "name=first", 303).await;

    let browser = open(ConsoleConfig::new(&standby.bootstrap())).await;
    assert!(!page_with(&browser, "/backups", ">Taken<").await.contains("<dialog"));
    page_with(&browser, "/topics", ">Standby<").await;
    page_with(&browser, "/topics/orders/records", "This cluster is a standby").await;
    page_with(&browser, "/", r#"data-health="healthy""#).await;
    for path in ["/brokers", "/topics/orders"] {
        let page = page_with(&browser, path, "Standby").await;
        for warning in ["data-problem", "No leader", "out of sync", "stat danger", "stat warn"] {
            assert!(!page.contains(warning), "{warning} in {page}");
        }
    }
}
