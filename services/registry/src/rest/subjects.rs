//! `/subjects` and `/compatibility`.

use std::collections::BTreeSet;

use axum::extract;
use serde_json::{Value, json};

use super::input::Input;
use super::schemas::{bare, show_version};
use super::{Answer, App, ok};
use crate::error::Refusal;
use crate::state::{Decision, Selector, Shown, State, Version};

pub(super) async fn list(app: extract::State<App>, input: Input) -> Answer {
    app.read(move |state| Ok(json!(input.page(state.subjects(input.prefix(), input.shown()?))?)))
        .await
}

pub(super) async fn versions(app: extract::State<App>, input: Input) -> Answer {
    let (subject, shown) = (input.subject()?, input.shown()?);
    app.read(move |state| {
        state.require(&subject, if shown == Shown::Live { shown } else { Shown::All })?;
        Ok(json!(input.page(state.versions(&subject, shown).map(|version| version.version))?))
    })
    .await
}

/// The version that the path names.
fn named<'a>(state: &'a State, input: &Input) -> Result<&'a Version, Refusal> {
    state.version(&input.subject()?, input.version()?.unwrap_or(Selector::Latest), input.shown()?)
}

pub(super) async fn version(app: extract::State<App>, input: Input) -> Answer {
    app.read(move |state| show_version(state, named(state, &input)?, &input)).await
}

pub(super) async fn text(app: extract::State<App>, input: Input) -> Answer {
    let question = move |state: &State| show_version(state, named(state, &input)?, &input);
    app.store.log.read(question).await.map(bare)
}

pub(super) async fn referenced_by(app: extract::State<App>, input: Input) -> Answer {
    app.read(move |state| {
        let referrers = state.referrers(named(state, &input)?).filter(|by| !by.deleted);
        Ok(json!(input.page(referrers.map(|by| by.id).collect::<BTreeSet<_>>())?))
    })
    .await
}

pub(super) async fn lookup(app: extract::State<App>, input: Input) -> Answer {
    let (candidate, shown) = (input.candidate()?, input.shown()?);
    app.read(move |state| show_version(state, state.lookup(&candidate, shown)?, &input)).await
}

pub(super) async fn register(app: extract::State<App>, input: Input) -> Answer {
    let candidate = input.candidate()?;
    // Most requests are from starting serializers with a registered schema, and need no leader.
    let (known, asked) = (candidate.clone(), input.clone());
    let found = app.store.log.read(move |state| {
        Ok(state.registered(&known).and_then(|version| show_version(state, version, &asked)))
    });
    match found.await? {
        Err(Refusal::NoSchema | Refusal::InvalidSchema(_)) => {}
        found => return found.map(ok),
    }
    let asked = input.clone();
    app.change(&input, move |state| {
        let Decision { records, answer } = state.register(&candidate)?;
        Ok(Decision { records, answer: show_version(state, &answer, &asked)? })
    })
    .await
}

pub(super) async fn delete(app: extract::State<App>, input: Input) -> Answer {
    let (subject, permanent) = (input.subject()?, input.flag("permanent")?);
    app.change(&input, move |state| Ok(state.delete_subject(&subject, permanent)?.map(Value::from)))
        .await
}

pub(super) async fn delete_version(app: extract::State<App>, input: Input) -> Answer {
    let (subject, permanent) = (input.subject()?, input.flag("permanent")?);
    let selector = input.version()?.unwrap_or(Selector::Latest);
    app.change(&input, move |state| {
        Ok(state.delete_version(&subject, selector, permanent)?.map(Value::from))
    })
    .await
}

pub(super) async fn test(app: extract::State<App>, input: Input) -> Answer {
    let (candidate, against, verbose) =
        (input.candidate()?, input.version()?, input.flag("verbose")?);
    let question = move |state: &State| {
        let messages = state.test(&candidate, against)?;
        let mut answer = json!({ "is_compatible": messages.is_empty() });
        if verbose {
            answer["messages"] = messages.into();
        }
        Ok(answer)
    };
    app.store.log.read_current(question).await.map(ok)
}
