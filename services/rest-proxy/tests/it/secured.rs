//! A cluster with authentication and ACLs, a registry, and a proxy without permissions.

use broker_testing::certificates::with;
use broker_testing::protected::ProtectedBroker;
use client::{Client, ClientConfig, ClientSecurity};
use registry::{Registry, RegistryConfig, RegistryHandle};
use rest_proxy::ProxyHandle;
use security::sasl::scram::Hash;

use crate::support::{Api, start};

pub(crate) struct Secured {
    pub(crate) cluster: ProtectedBroker,
    pub(crate) proxy: ProxyHandle,
    _registry: RegistryHandle,
}

impl Secured {
    /// The users `admin`, `ann` and `bob` have the password `right`.
    pub(crate) async fn start(keys: &[(&str, &str)]) -> Secured {
        let cluster = ProtectedBroker::start(&[]).await;
        let mut config = RegistryConfig::new(&cluster.broker.bootstrap());
        config.listen.set_port(0);
        config.properties = cluster.worker_configs("worker");
        let registry = Registry::start(config).await.unwrap();
        let url = format!("http://{}", registry.addr());
        let keys =
            with(with(cluster.worker_configs("proxy"), &[("schema.registry.url", &url)]), keys);
        let (proxy, _) = start(&cluster.broker.bootstrap(), keys).await;
        let secured = Secured { cluster, proxy, _registry: registry };
        for user in ["admin", "ann", "bob"] {
            secured.set_password(user, "right").await;
        }
        secured
    }

    /// Sets a password and waits until it is accepted.
    pub(crate) async fn set_password(&self, user: &'static str, password: &'static str) {
        let security =
            ClientSecurity::from_properties(&self.cluster.client_configs("admin")).unwrap();
        let client =
            Client::with_security(ClientConfig::new(&self.cluster.broker.bootstrap()), security);
        client
            .admin()
            .upsert_scram_credential(user, Hash::Sha512, 4096, b"some salt", password)
            .await
            .unwrap();
        self.api(user, password).until("/topics", |topics| topics.is_array()).await;
    }

    pub(crate) fn api(&self, user: &'static str, password: &'static str) -> Api {
        let http =
            transport::http::client(&self.cluster.authority.trust()).unwrap().build().unwrap();
        Api { url: format!("https://{}", self.proxy.addr()), http, login: Some((user, password)) }
    }
}
