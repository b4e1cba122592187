//! A broker with TLS, SASL and ACLs, for testing HTTP APIs that authenticate against it.

use crate::TestBroker;
use crate::certificates::{Authority, Properties, with};

const RULE: (&str, &str) = ("ssl.principal.mapping.rules", "RULE:^CN=(.*)$/$1/");

/// A broker whose first listener requires a client certificate and whose `LOGIN` listener uses
/// SASL. `broker`, `admin` and `worker` are super users, and `pat` has the PLAIN password `p"a:t`.
#[derive(Debug)]
pub struct ProtectedBroker {
    /// The broker.
    pub broker: TestBroker,
    /// The CA that signs all certificates.
    pub authority: Authority,
}

impl ProtectedBroker {
    /// Starts the broker with additional configs.
    pub async fn start(configs: &[(&str, &str)]) -> Self {
        let authority = Authority::new("cluster");
        let all = with(Self::configs(&authority), configs);
        let all: Vec<_> = all.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
        Self { broker: TestBroker::start(&all).await, authority }
    }

    /// Returns the broker's configs.
    pub fn configs(authority: &Authority) -> Properties {
        let plain = r#"org.apache.kafka.common.security.plain.PlainLoginModule required user_pat="p\"a:t";"#;
        let configs = [
            ("listeners", "INTERNAL://127.0.0.1:0,LOGIN://127.0.0.1:0"),
            ("listener.security.protocol.map", "INTERNAL:SSL,LOGIN:SASL_SSL"),
            ("inter.broker.listener.name", "INTERNAL"),
            ("ssl.client.auth", "required"),
            ("sasl.enabled.mechanisms", "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN"),
            ("listener.name.login.plain.sasl.jaas.config", plain),
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("super.users", "User:broker;User:admin;User:worker"),
            RULE,
        ];
        with(authority.server("broker").inline(), &configs)
    }

    /// Returns client properties with a certificate for `user`.
    pub fn client_configs(&self, user: &str) -> Properties {
        with(self.authority.server(user).inline(), &[("security.protocol", "SSL")])
    }

    /// Returns the properties of a worker whose API authenticates against the cluster.
    pub fn worker_configs(&self, user: &str) -> Properties {
        let handle = self.broker.handle.as_ref().expect("the broker runs");
        let login = handle.listener_addr("LOGIN").expect("a listener").to_string();
        let keys =
            [("rest.authentication", "cluster"), ("rest.sasl.bootstrap.servers", &login), RULE];
        with(self.client_configs(user), &keys)
    }
}
