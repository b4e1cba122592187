//! `/config` and `/mode`, of the whole registry and of subjects.

use axum::extract;
use serde_json::{Value, json};

use super::input::{Input, bad_request, keyword};
use super::{App, HandlerResult};
use crate::error::ApiError;
use crate::state::{Config, Mode};

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

pub(super) async fn config(app: extract::State<App>, input: Input) -> HandlerResult {
    let scope = input.scope()?;
    let default_to_global = input.flag("defaultToGlobal")?;
    app.read(move |state| match scope.as_deref() {
        Some(subject) if !default_to_global => Ok(json!(state.subject_config(subject)?)),
        scope => Ok(json!(state.config(scope))),
    })
    .await
}

pub(super) async fn set_config(app: extract::State<App>, input: Input) -> HandlerResult {
    let scope = input.scope()?;
    let mut change = Config::default();
    let mut response = json!({});
    for (key, value) in input.object()? {
        let value = text(&value);
        match key.as_str() {
            // Responses use the second name, and some tools send it back.
            "compatibility" | "compatibilityLevel" => {
                let level = keyword(&value).ok_or(ApiError::InvalidLevel(value))?;
                change.compatibility_level = Some(level);
                response["compatibility"] = json!(level);
            }
            "normalize" => {
                let normalize = value.trim().to_ascii_lowercase().parse();
                change.normalize =
                    Some(normalize.map_err(|_| bad_request("normalize must be true or false"))?);
                response["normalize"] = json!(change.normalize);
            }
            _ => return Err(ApiError::Unsupported(format!("The config \"{key}\""))),
        }
    }
    if change == Config::default() {
        return Err(ApiError::InvalidLevel(String::new()));
    }
    app.change(&input, move |state| {
        Ok(state.set_config(scope.as_deref(), change.clone())?.map(|()| response.clone()))
    })
    .await
}

pub(super) async fn delete_config(app: extract::State<App>, input: Input) -> HandlerResult {
    let scope = input.scope()?;
    app.change(&input, move |state| {
        Ok(state.delete_config(scope.as_deref())?.map(|old| json!(old)))
    })
    .await
}

fn render(mode: Mode) -> Value {
    json!({ "mode": mode })
}

pub(super) async fn mode(app: extract::State<App>, input: Input) -> HandlerResult {
    let scope = input.scope()?;
    let default_to_global = input.flag("defaultToGlobal")?;
    app.read(move |state| match scope.as_deref() {
        Some(subject) if !default_to_global => state.subject_mode(subject).map(render),
        scope => Ok(render(state.mode(scope))),
    })
    .await
}

pub(super) async fn set_mode(app: extract::State<App>, input: Input) -> HandlerResult {
    let scope = input.scope()?;
    let force = input.flag("force")?;
    let name = input.object()?.get("mode").map_or_default(text);
    let mode =
        keyword(&name).filter(|mode| *mode != Mode::Forward).ok_or(ApiError::InvalidMode(name))?;
    app.change(&input, move |state| {
        Ok(state.set_mode(scope.as_deref(), mode, force)?.map(|()| render(mode)))
    })
    .await
}

pub(super) async fn delete_mode(app: extract::State<App>, input: Input) -> HandlerResult {
    let scope = input.scope()?;
    app.change(&input, move |state| Ok(state.delete_mode(scope.as_deref())?.map(render))).await
}
