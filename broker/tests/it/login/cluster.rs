//! Nodes that log in to each other by SCRAM.

use protocol::messages::CreateDelegationTokenRequest;

use super::*;
use crate::support::own_addresses;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_with_scram_between_its_nodes_begins_and_starts_again() {
    in_time(async {
        let (addrs, dirs) = (own_addresses(2), [(); 2].map(|()| TempDir::new().unwrap()));
        let jaas = "org.apache.kafka.common.security.scram.ScramLoginModule required username=node password=pw;";
        let config = |id: usize| {
            let config = BrokerConfig::local(dirs[id].path())
                .with("controller.quorum.voters", &format!("0@{},1@{}", addrs[0], addrs[1]))
                .with("listeners", &format!("SASL_PLAINTEXT://{}", addrs[id]))
                .with("security.inter.broker.protocol", "SASL_PLAINTEXT")
                .with("sasl.enabled.mechanisms", "SCRAM-SHA-256")
                .with("sasl.mechanism.inter.broker.protocol", "SCRAM-SHA-256")
                .with("listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config", jaas)
                .with("delegation.token.secret.key", "key");
            let cluster_id = Some("scram".to_owned());
            BrokerConfig { node_id: id as i32, cluster_id, listen: addrs[id], ..config }
        };
        // The second time only the metadata has the user.
        for initial in ["SCRAM-SHA-256=[name=node,password=pw]", ""] {
            let start = |id| Broker::start(config(id).with("sasl.scram.initial.users", initial));
            let brokers = [start(0).await.unwrap(), start(1).await.unwrap()];
            for broker in &brokers {
                broker.ready().await.unwrap();
                let mut conn = Conn::to(broker.addr()).await;
                assert_eq!(scram(&mut conn, Hash::Sha256, "node", "pw").await.error_code, 0);
                // One of the two passes it on to the other.
                let token = conn.call(3, &CreateDelegationTokenRequest::default()).await;
                assert_eq!((token.error_code, &*token.principal_name), (0, "node"));
            }
            for broker in brokers {
                broker.abort().await;
            }
        }
    })
    .await;
}
