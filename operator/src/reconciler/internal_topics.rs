//! The topics in which a cluster's workloads keep their state.

use std::collections::BTreeMap;

use crds::connect::resource::Connect;
use crds::streams_app::resource::StreamsApp;
use crds::{SchemaRegistry, SchemaRegistryConfig};
use kube::api::DynamicObject;
use kube::{Client, ResourceExt as _};
use serde_json::Value;

use crate::config::app_library::AppTopics;
use crate::kubernetes::{KubeError, Namespaced, api};
use crate::names;
use crate::reconciler::Context;

/// Endings of an application's internal topics, which begin with its id.
const APP_SUFFIXES: [&str; 2] = ["-changelog", "-repartition"];

/// The internal topics of one cluster, with a description of each owner.
#[derive(Debug, Default)]
pub(crate) struct InternalTopics {
    by_name: BTreeMap<String, String>,
    by_prefix: BTreeMap<String, String>,
    /// Inputs and outputs of applications, which are not internal despite their names.
    declared: Vec<String>,
}

impl InternalTopics {
    pub(crate) async fn read(
        ctx: &Context,
        namespace: &str,
        cluster: &str,
    ) -> Result<Self, KubeError> {
        let client = &ctx.client;
        let (connects, registries, apps) = tokio::try_join!(
            workloads::<Connect>(client, namespace, cluster),
            workloads::<SchemaRegistry>(client, namespace, cluster),
            workloads::<StreamsApp>(client, namespace, cluster),
        )?;
        let mut all = Self::default();
        all.by_name.insert(SchemaRegistryConfig::default().topic, "the schema registry".to_owned());
        for registry in registries {
            if let Some(topic) = text(&registry, "config/kafkastore.topic") {
                all.by_name.insert(topic, format!("SchemaRegistry {}", registry.name_any()));
            }
        }
        for workers in connects {
            let defaults = names::connect::internal_topics(&workers.name_any());
            for (key, default) in defaults.into_iter().filter(|(key, _)| key.ends_with(".topic")) {
                let topic = text(&workers, &format!("config/{key}")).unwrap_or(default);
                all.by_name.insert(topic, format!("Connect {}", workers.name_any()));
            }
        }
        for app in apps {
            let id = text(&app, "applicationId").unwrap_or_else(|| app.name_any());
            let prefix = format!("{id}-");
            all.by_prefix.insert(prefix.clone(), format!("StreamsApp {}", app.name_any()));
            if let Ok(app) = app.try_parse::<StreamsApp>() {
                let topics = AppTopics::of(&app.spec, ctx.apps).with_side_topics(&app.spec);
                all.declared.extend(topics.into_iter().filter(|topic| topic.starts_with(&prefix)));
            }
        }
        Ok(all)
    }

    /// Returns the owner of a topic, if it is internal.
    pub(crate) fn owner(&self, topic: &str) -> Option<&str> {
        let of_app = || {
            let stem = APP_SUFFIXES.iter().find_map(|suffix| topic.strip_suffix(suffix))?;
            let (_, app) = self.by_prefix.iter().find(|(prefix, _)| stem.starts_with(*prefix))?;
            self.declared.iter().all(|declared| declared != topic).then_some(app)
        };
        self.by_name.get(topic).or_else(of_app).map(String::as_str)
    }

    /// Returns the topics whose names are known before they exist.
    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.by_name.keys()
    }
}

/// Lists a cluster's workloads, including those that fail to deserialize.
async fn workloads<K: Namespaced>(
    client: &Client,
    namespace: &str,
    cluster: &str,
) -> Result<Vec<DynamicObject>, KubeError> {
    let mut found = Vec::new();
    let listed = api::for_each::<K>(client, namespace, |object| {
        if text(object, "clusterRef/name").as_deref() == Some(cluster) {
            found.push(object.clone());
        }
    });
    match listed.await {
        // A kind without a CRD has no objects.
        Err(failure) if failure.code() != Some(404) => Err(failure),
        _ => Ok(found),
    }
}

fn text(object: &DynamicObject, field: &str) -> Option<String> {
    let value = object.data.pointer(&format!("/spec/{field}")).and_then(Value::as_str);
    value.map(|text| text.trim().to_owned())
}
