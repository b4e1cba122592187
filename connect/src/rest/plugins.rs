//! `/connector-plugins`.

use std::collections::HashMap;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use serde_json::{Value, json};

use super::{RestError, body};
use crate::definitions::connector::CONNECTOR_CLASS;
use crate::definitions::info::{ConfigInfos, ConfigKeyInfo};
use crate::herder::Herder;
use crate::herder::validate::def_of;
use crate::plugins::{PluginKind, VERSION};

pub(super) async fn list(
    State(herder): State<Herder>,
    Query(query): Query<HashMap<String, String>>,
) -> Json<Vec<Value>> {
    let connectors_only = query
        .get("connectorsOnly")
        .is_none_or(|connectors_only| !connectors_only.eq_ignore_ascii_case("false"));
    let is_connector = |kind| matches!(kind, PluginKind::Source | PluginKind::Sink);
    let plugins = herder.plugins().list().into_iter();
    let plugins = plugins
        .filter(|plugin| !connectors_only || is_connector(plugin.kind))
        .map(|plugin| (plugin.class, plugin.kind.name()));
    let other_plugins = herder.plugins().further().filter(|_| !connectors_only);
    let to_json = |(class, kind)| json!({ "class": class, "type": kind, "version": VERSION });
    Json(plugins.chain(other_plugins).map(to_json).collect())
}

/// Returns a plugin's keys, including the common keys for connectors.
pub(super) async fn config(
    State(herder): State<Herder>,
    Path(plugin): Path<String>,
) -> Result<Json<Vec<ConfigKeyInfo>>, RestError> {
    let config = [(CONNECTOR_CLASS.to_owned(), plugin.clone())].into();
    let def = def_of(herder.plugins(), &config).or_else(|| herder.plugins().config_def(&plugin));
    let def = def.ok_or_else(|| {
        RestError::not_found(format!("Unknown plugin {plugin}; GET /connector-plugins lists them"))
    })?;
    Ok(Json(def.keys().iter().map(ConfigKeyInfo::from).collect()))
}

pub(super) async fn validate(
    State(herder): State<Herder>,
    Path(plugin): Path<String>,
    body: Bytes,
) -> Result<Json<ConfigInfos>, RestError> {
    let (mut config, nulls) = body::config_and_nulls(body::object(&body)?)?;
    let class = config.entry(CONNECTOR_CLASS.to_owned()).or_insert_with(|| plugin.clone());
    let find = |name: &str| herder.plugins().connector(name).map(|(class, _)| class);
    let requested = find(&plugin).ok_or_else(|| {
        RestError::bad_request(herder.plugins().install_hint(&plugin).unwrap_or_else(|| format!(
            "Failed to find any class that implements Connector and which name matches {plugin}; \
             change {CONNECTOR_CLASS}. {}",
            crate::plugins::alternatives::alternative(&plugin)
        )))
    })?;
    if find(class).is_some_and(|found| found != requested) {
        return Err(RestError::bad_request(format!(
            "Included connector type {class} does not match request type {plugin}"
        )));
    }
    let mut infos = herder.validate_live(config).await?;
    for problem in nulls {
        infos.refuse(problem);
    }
    Ok(Json(infos))
}
