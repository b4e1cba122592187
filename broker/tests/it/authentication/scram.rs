//! SCRAM users and credential storage.

use client::{Client, ClientConfig};
use protocol::messages::IncrementalAlterConfigsRequest;
use protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};

use super::*;

/// Returns whether any file under `dir` contains `text`.
pub(super) fn is_stored(dir: &Path, text: &[u8]) -> bool {
    std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).any(|path| {
        let has = |bytes: Vec<u8>| bytes.windows(text.len()).any(|window| window == text);
        if path.is_dir() { is_stored(&path, text) } else { std::fs::read(&path).is_ok_and(has) }
    })
}

async fn is_accepted(broker: &BrokerHandle, user: &str, password: &str) -> bool {
    let mut conn = connect(broker).await;
    let last = scram(&mut conn, Hash::Sha512, user, password).await;
    let error = "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-512";
    assert!(last.error_code == 0 || last.error_message.is_some_and(|text| text == error));
    last.error_code == 0 && is_served(&mut conn).await
}

#[tokio::test]
async fn creates_updates_and_deletes_user() {
    with_timeout(async {
        let dir = TempDir::new().unwrap();
        let initial = "SCRAM-SHA-512=[name=admin,password=first-secret]";
        let config = config(dir.path()).with("sasl.scram.initial.users", initial);
        let broker = Broker::start(config.clone()).await.unwrap();
        assert!(is_accepted(&broker, "admin", "first-secret").await);
        assert!(!is_accepted(&broker, "eve", "old-secret").await);

        let admin = Client::new(ClientConfig::new(broker.addr().to_string().as_str())).admin();
        for (user, password) in [("eve#previous", "old-secret"), ("eve", "new-secret")] {
            admin
                .upsert_scram_credential(user, Hash::Sha512, 4096, b"salt", password)
                .await
                .unwrap();
        }
        assert!(is_accepted(&broker, "eve", "old-secret").await);
        assert!(!is_accepted(&broker, "eve#previous", "old-secret").await);
        let described = admin.describe_scram_credentials(&["eve", "nobody"]).await.unwrap();
        assert_eq!(described, [("eve".to_owned(), [(Hash::Sha512, 4096)].into())].into());
        while admin.describe_scram_credentials(&["admin"]).await.unwrap().is_empty() {}
        for user in ["eve#previous", "admin", "nobody"] {
            admin.delete_scram_credential(user, Hash::Sha512).await.unwrap();
        }
        broker.shutdown().await.unwrap();
        assert!(is_stored(dir.path(), b"eve#previous") && !is_stored(dir.path(), b"-secret"));

        let broker = Broker::start(config).await.unwrap();
        assert!(is_accepted(&broker, "eve", "new-secret").await);
        assert!(!is_accepted(&broker, "eve", "old-secret").await);
        assert!(!is_accepted(&broker, "admin", "first-secret").await);
    })
    .await;
}

#[tokio::test]
async fn rejects_password_as_dynamic_config() {
    with_timeout(async {
        let dir = TempDir::new().unwrap();
        let config = config(dir.path());
        assert!(!format!("{config:?}").contains("a-pw"));
        let broker = Broker::start(config).await.unwrap();
        let mut conn = Conn::connect(broker.addr()).await;
        for name in
            ["sasl.jaas.config", "ssl.key.password", "listener.name.outside.ssl.key.password"]
        {
            let value = Some(Str::from("hush"));
            let configs = vec![AlterableConfig { name: name.into(), config_operation: 0, value }];
            let resources =
                vec![AlterConfigsResource { resource_type: 4, resource_name: "0".into(), configs }];
            let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
            let result = conn.call(1, &request).await.responses.remove(0);
            assert!(
                result.error_code != 0 && !format!("{result:?}").contains("hush"),
                "{result:?}"
            );
        }
    })
    .await;
}
