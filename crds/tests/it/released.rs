//! Public API compatibility. Exhaustive matches make any new variant a compile error.

#![allow(deprecated)]

use crds::streams_app::{Processing, Step, input, pipeline, resource, step, test};
use crds::{Reason, StreamsApp, StreamsAppSpec};
use kube_core::CustomResourceExt as _;

const _: fn(Reason) = |reason| match reason {
    Reason::NotReconciled
    | Reason::Ready
    | Reason::Done
    | Reason::NotStalled
    | Reason::Applying
    | Reason::PodsNotReady
    | Reason::PodFailing
    | Reason::Rolling
    | Reason::ScalingUp
    | Reason::ScalingDown
    | Reason::ScaleDownBlocked
    | Reason::ReplacingVolume
    | Reason::ReplaceBlocked
    | Reason::VolumeLost
    | Reason::SafetyUnknown
    | Reason::IdentityLost
    | Reason::EndpointNotReady
    | Reason::InvalidSpec
    | Reason::Unsupported
    | Reason::ClusterNotFound
    | Reason::ClusterNotReady
    | Reason::ConnectNotFound
    | Reason::ConnectNotReady
    | Reason::TopicNotFound
    | Reason::WaitingForTopic
    | Reason::BrokerRefused
    | Reason::Unreachable
    | Reason::PartitionsReduced
    | Reason::ReplicationFactorDiffers
    | Reason::Reassigning
    | Reason::ProposalReady
    | Reason::Rebalancing
    | Reason::Conflict
    | Reason::ConnectorRefused
    | Reason::ConnectorFailed
    | Reason::ConnectorStarting
    | Reason::ConnectorSuspended
    | Reason::AppStarting
    | Reason::AppFailed
    | Reason::Deleting
    | Reason::ApiError => {}
};

fn spec() -> StreamsAppSpec {
    let text = str::to_owned;
    let step = Step {
        name: text("f"),
        map_values: None::<step::MapValues>,
        map: None::<step::Map>,
        select_key: None::<step::SelectKey>,
        flat_map_values: None::<step::MapValues>,
        filter: Some(step::Filter { where_: text("true") }),
        group_by: None::<step::GroupBy>,
        group_by_key: None::<step::GroupByKey>,
        count: None::<step::Count>,
        aggregate: None::<step::Aggregate>,
        reduce: None::<step::Reduce>,
        to_stream: None::<step::ToStream>,
        to_table: None::<step::ToTable>,
    };
    let (key, value) = (None, Some(input::ValueType::Json));
    let to = Some(pipeline::Sink { topic: text("out"), key, value });
    StreamsAppSpec {
        cluster_ref: serde_json::from_str(r#"{"name": "demo"}"#).unwrap(),
        application_id: Some(text("id")),
        replicas: 2,
        processing: Some(Processing {
            commit_interval_ms: Some(5),
            dead_letter_topic: Some(text("broken")),
        }),
        sources: vec![input::Source { name: text("in"), topic: text("in"), key, value }],
        tables: vec![input::Table { name: text("rows"), topic: text("rows"), key, value }],
        pipelines: vec![pipeline::Pipeline {
            name: text("p"),
            from: text("in"),
            steps: vec![step],
            to,
        }],
        tests: vec![test::AppTest {
            name: text("t"),
            input: vec![test::TestInput {
                from: text("in"),
                key: None,
                value: Some(1.into()),
                timestamp: Some(1),
            }],
            expect: vec![test::TestOutput { to: text("out"), key: None, value: Some(1.into()) }],
        }],
        storage: crds::Storage::default(),
        image: None,
        resources: None,
    }
}

/// Workers restart when this text changes, and operator upgrades must not restart them.
#[test]
fn released_spec_serializes_unchanged() {
    let app = StreamsApp::new("name", spec());
    assert_eq!(app.application_id(), "id");
    let current = resource::StreamsAppSpec::try_from(&app.spec).unwrap();
    assert_eq!(serde_json::to_string(&current).unwrap(), serde_json::to_string(&app.spec).unwrap());
    assert!(current.topics().eq(app.spec.topics()));
}

#[test]
fn released_type_has_current_crd() {
    assert_eq!(StreamsApp::crd(), resource::StreamsApp::crd());
}

#[test]
fn released_connector_matches_current_type() {
    let spec = crds::ConnectorSpec {
        connect_ref: crds::LocalRef::new("demo"),
        class: "FileStreamSink".to_owned(),
        tasks_max: 2,
        state: crds::ConnectorState::Paused,
        config: [("file".to_owned(), "a".to_owned())].into(),
    };
    let text = serde_json::to_string(&crds::Connector::new("out", spec)).unwrap();
    let current: crds::connector::resource::Connector = serde_json::from_str(&text).unwrap();
    assert_eq!(serde_json::to_string(&current).unwrap(), text);
    assert_eq!(current.connect_name().as_deref(), Some("demo"));
    assert_eq!(crds::Connector::crd(), crds::connector::resource::Connector::crd());
}

#[test]
fn released_user_matches_current_type() {
    let spec = crds::UserSpec {
        cluster_ref: crds::LocalRef::new("demo"),
        authentication: crds::user::Authentication { type_: crds::user::AuthenticationType::Tls },
        acls: Vec::new(),
        quotas: None,
    };
    let text = serde_json::to_string(&crds::User::new("alice", spec)).unwrap();
    let current: crds::user::resource::User = serde_json::from_str(&text).unwrap();
    assert_eq!(serde_json::to_string(&current).unwrap(), text);
    assert_eq!(crds::User::crd(), crds::user::resource::User::crd());
}
