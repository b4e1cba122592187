//! Multiple listeners: each advertises its own addresses and serves the same APIs as in Kafka.

use std::net::SocketAddr;
use std::time::Duration;

use broker::{Broker, BrokerConfig, BrokerHandle};
use protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use protocol::messages::{
    BrokerHeartbeatRequest, CreateTopicsRequest, DescribeClusterRequest, FindCoordinatorRequest,
    MetadataRequest, MetadataResponse,
};
use protocol::{ErrorCode, Request};
use tempfile::TempDir;

use crate::support::reserve_addresses;
use crate::wire::Conn;

/// Timeout that only a failing test reaches.
pub(crate) const DEADLINE: Duration = Duration::from_secs(120);

/// Starts three combined nodes with Kafka-style configs. Node 2 has no OUTSIDE listener.
async fn start(dirs: &[TempDir]) -> Vec<BrokerHandle> {
    let controllers = reserve_addresses(dirs.len());
    let voters = controllers.iter().enumerate().map(|(id, addr)| format!("{id}@{addr}"));
    let voters = voters.collect::<Vec<_>>().join(",");
    let mut brokers = Vec::new();
    for (id, (dir, controller)) in (0..).zip(dirs.iter().zip(controllers)) {
        let mut listeners = format!("INSIDE://127.0.0.1:0,CONTROLLER://{controller}");
        let mut config = BrokerConfig::local(dir.path());
        if id != 2 {
            listeners.push_str(",OUTSIDE://127.0.0.1:0");
            config = config.with("advertised.listeners", &format!("OUTSIDE://b{id}.example:1"));
        }
        let map = "INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT";
        config = config
            .with("plaintext.listeners.enable", "true")
            .with("listeners", &listeners)
            .with("listener.security.protocol.map", map)
            .with("inter.broker.listener.name", "INSIDE")
            .with("controller.listener.names", "CONTROLLER")
            .with("controller.quorum.voters", &voters)
            .with("offsets.topic.num.partitions", "3")
            .with("broker.heartbeat.interval.ms", "200");
        config.node_id = id;
        config.cluster_id = Some("listeners".to_owned());
        brokers.push(Broker::start(config).await.unwrap());
    }
    for broker in &brokers {
        broker.ready().await.unwrap();
    }
    brokers
}

async fn call<R: Request>(addr: SocketAddr, version: i16, request: &R) -> R::Response {
    let mut conn = Conn::connect(addr).await;
    let id = conn.send(version, request).await;
    conn.receive::<R>(version, id).await
}

async fn is_rejected<R: Request>(addr: SocketAddr, version: i16, request: &R) -> bool {
    let mut conn = Conn::connect(addr).await;
    conn.send(version, request).await;
    conn.frame().await.is_none()
}

/// Polls the metadata of all topics until `holds` is true.
async fn metadata(addr: SocketAddr, holds: impl Fn(&MetadataResponse) -> bool) -> MetadataResponse {
    loop {
        let response =
            call(addr, 12, &MetadataRequest { topics: None, ..Default::default() }).await;
        if holds(&response) {
            return response;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn use_listeners() {
    let dirs = [(); 3].map(|()| TempDir::new().unwrap());
    let brokers = start(&dirs).await;
    let at = |name| brokers[0].listener_addr(name).unwrap();
    let inside = metadata(at("inside"), |response| response.brokers.len() == 3).await;
    for (named, broker) in inside.brokers.iter().zip(&brokers) {
        assert_eq!(named.port, i32::from(broker.addr().port()));
    }

    let assignments =
        vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![2, 0] }];
    let name = "t".into();
    let num_partitions = -1;
    let replication_factor = -1;
    let topic = CreatableTopic {
        name,
        num_partitions,
        replication_factor,
        assignments,
        ..Default::default()
    };
    let create = CreateTopicsRequest { topics: vec![topic], ..Default::default() };
    assert_eq!(call(at("outside"), 7, &create).await.topics[0].error_code, 0);
    let outside = metadata(at("outside"), |response| !response.topics.is_empty()).await;
    let hosts: Vec<_> = outside.brokers.iter().map(|broker| &*broker.host).collect();
    assert_eq!(hosts, ["b0.example", "b1.example"]);
    let partition = &outside.topics[0].partitions[0];
    assert_eq!(ErrorCode(partition.error_code), ErrorCode::LISTENER_NOT_FOUND);
    assert_eq!((partition.leader_id, &partition.offline_replicas[..]), (-1, &[2][..]));
    let cluster = call(at("outside"), 1, &DescribeClusterRequest::default()).await;
    assert_eq!(cluster.brokers.iter().map(|broker| broker.port).collect::<Vec<_>>(), [1, 1]);

    let keys = ["a", "b", "c"].map(Into::into).to_vec();
    let find = FindCoordinatorRequest { coordinator_keys: keys, ..Default::default() };
    let found = loop {
        let found = call(at("outside"), 4, &find).await.coordinators;
        if let Some(found) = found.into_iter().find(|found| found.error_code == 0) {
            break found;
        }
    };
    assert_eq!(found.host, format!("b{}.example", found.node_id));

    let controllers = DescribeClusterRequest { endpoint_type: 2, ..Default::default() };
    let controllers = call(at("controller"), 1, &controllers).await.brokers;
    assert_eq!(controllers[0].port, i32::from(at("controller").port()));
    assert!(is_rejected(at("controller"), 12, &MetadataRequest::default()).await);
    assert!(is_rejected(at("outside"), 1, &BrokerHeartbeatRequest::default()).await);
    for broker in brokers {
        broker.close().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_get_the_addresses_of_their_listener() {
    tokio::time::timeout(DEADLINE, use_listeners()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn controller_without_the_listener_is_replaced_by_a_listed_broker() {
    let dirs = [(); 2].map(|()| TempDir::new().unwrap());
    let addrs = reserve_addresses(2);
    let start = async |id: usize, roles: &str, listener: &str| {
        let map = "INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT";
        let mut config = BrokerConfig::local(dirs[id].path())
            .with("process.roles", roles)
            .with("plaintext.listeners.enable", "true")
            .with("listeners", &format!("INSIDE://127.0.0.1:0,{listener}://{}", addrs[id]))
            .with("listener.security.protocol.map", map)
            .with("inter.broker.listener.name", "INSIDE")
            .with("controller.listener.names", "CONTROLLER")
            .with("controller.quorum.voters", &format!("0@{}", addrs[0]))
            .with("broker.heartbeat.interval.ms", "200");
        config.node_id = id as i32;
        config.cluster_id = Some("unlisted".to_owned());
        Broker::start(config).await.unwrap()
    };
    let run = async {
        let controller = start(0, "broker,controller", "CONTROLLER").await;
        controller.ready().await.unwrap();
        let broker = start(1, "broker", "OUTSIDE").await;
        broker.ready().await.unwrap();
        let inside = broker.listener_addr("inside").unwrap();
        metadata(inside, |it| it.brokers.len() == 2 && it.controller_id == 0).await;

        metadata(addrs[1], |it| it.controller_id == 1).await;
        for (addr, expected) in [(inside, 0), (addrs[1], 1)] {
            let described = call(addr, 1, &DescribeClusterRequest::default()).await;
            assert_eq!(described.controller_id, expected);
        }
        broker.abort().await;
        controller.abort().await;
    };
    tokio::time::timeout(DEADLINE, run).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn dedicated_controller_without_broker_credentials_elects_after_a_full_restart() {
    let dirs = [(); 3].map(|()| TempDir::new().unwrap());
    let addrs = reserve_addresses(3);
    let entry = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="p" user_node="p";"#;
    let start = async |id: usize| {
        let map = "INSIDE:SASL_PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT";
        let common = BrokerConfig::local(dirs[id].path())
            .with("plaintext.listeners.enable", "true")
            .with("listener.security.protocol.map", map)
            .with("controller.listener.names", "CONTROLLER")
            .with("controller.quorum.voters", &format!("0@{}", addrs[0]))
            .with("broker.heartbeat.interval.ms", "200");
        let mut config = match id {
            0 => BrokerConfig { listen: addrs[0], ..common }
                .with("process.roles", "controller")
                .with("listeners", &format!("CONTROLLER://{}", addrs[0])),
            _ => common
                .with("process.roles", "broker")
                .with("listeners", &format!("INSIDE://127.0.0.1:0,OUTSIDE://{}", addrs[id]))
                .with("inter.broker.listener.name", "INSIDE")
                .with("sasl.enabled.mechanisms", "PLAIN")
                .with("sasl.mechanism.inter.broker.protocol", "PLAIN")
                .with("listener.name.inside.plain.sasl.jaas.config", entry),
        };
        config.node_id = id as i32;
        config.cluster_id = Some("dedicated".to_owned());
        Broker::start(config).await.unwrap()
    };
    let start_brokers = async || {
        let brokers = [start(1).await, start(2).await];
        for broker in &brokers {
            broker.ready().await.unwrap();
        }
        brokers
    };
    let has_full_isr = |response: &MetadataResponse| {
        let topic = response.topics.iter().find(|topic| topic.name.as_deref() == Some("t"));
        let partition = topic.and_then(|topic| topic.partitions.first());
        partition.is_some_and(|it| it.leader_id >= 0 && it.isr_nodes.len() == 2)
    };
    let run = async {
        let controller = start(0).await;
        let brokers = start_brokers().await;
        metadata(addrs[1], |response| response.brokers.len() == 2).await;
        let topic = CreatableTopic {
            name: "t".into(),
            num_partitions: 1,
            replication_factor: 2,
            ..Default::default()
        };
        let create = CreateTopicsRequest { topics: vec![topic], ..Default::default() };
        assert_eq!(call(addrs[1], 7, &create).await.topics[0].error_code, 0);
        metadata(addrs[1], has_full_isr).await;
        for broker in brokers {
            broker.close().await.unwrap();
        }

        let brokers = start_brokers().await;
        metadata(addrs[1], has_full_isr).await;
        for node in brokers.into_iter().chain([controller]) {
            node.abort().await;
        }
    };
    tokio::time::timeout(DEADLINE, run).await.unwrap();
}

#[tokio::test]
async fn ignores_plaintext_listeners_in_file_like_first_release() {
    let dir = TempDir::new().unwrap();
    let config = BrokerConfig::local(dir.path())
        .with("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093")
        .with("advertised.listeners", "PLAINTEXT://elsewhere.example:9092")
        .with("controller.listener.names", "CONTROLLER");
    let run = async {
        let broker = Broker::start(config).await.unwrap();
        assert_eq!(broker.listener_addr("CONTROLLER"), None);
        assert_eq!(metadata(broker.addr(), |_| true).await.brokers[0].host, "127.0.0.1");
        broker.close().await.unwrap();
    };
    tokio::time::timeout(DEADLINE, run).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_authenticate_to_each_other() {
    let dirs = [(); 2].map(|()| TempDir::new().unwrap());
    let addrs = reserve_addresses(2);
    let entry = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="p" user_node="p";"#;
    let config = |id: usize| {
        let config = BrokerConfig::local(dirs[id].path())
            .with("controller.quorum.voters", &format!("0@{},1@{}", addrs[0], addrs[1]))
            .with("security.inter.broker.protocol", "SASL_PLAINTEXT")
            .with("sasl.enabled.mechanisms", "PLAIN")
            .with("listener.name.sasl_plaintext.plain.sasl.jaas.config", entry)
            .with("connections.max.reauth.ms", "2000");
        let cluster_id = Some("logins".to_owned());
        BrokerConfig { node_id: id as i32, listen: addrs[id], cluster_id, ..config }
    };
    let key = "sasl.mechanism.inter.broker.protocol";
    let run = async {
        let error = Broker::start(config(0)).await.unwrap_err().to_string();
        assert!(error.contains(key), "{error}");
        let mut brokers = Vec::new();
        for id in 0..2 {
            brokers.push(Broker::start(config(id).with(key, "PLAIN")).await.unwrap());
        }
        for broker in &brokers {
            broker.ready().await.unwrap();
        }
        for broker in brokers {
            broker.abort().await;
        }
    };
    tokio::time::timeout(DEADLINE, run).await.unwrap();
}
