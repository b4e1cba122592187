//! Step four: reads the connector's state and sends changes to Connect.

use super::plan::{Change, Live};
use super::validate::Wanted;
use crate::connect_rest::{ConnectRest, RestFailure};

pub(crate) async fn look(rest: &ConnectRest, wanted: &Wanted) -> Result<Live, RestFailure> {
    let config = rest.config(&wanted.url, &wanted.name).await?;
    let info = match config {
        Some(_) => rest.status(&wanted.url, &wanted.name).await?,
        None => None,
    };
    Ok(Live { config, info })
}

pub(crate) async fn apply(
    rest: &ConnectRest,
    wanted: &Wanted,
    change: &Change,
) -> Result<(), RestFailure> {
    let Wanted { name, url, config, state } = wanted;
    match change {
        Change::Create => rest.create(url, name, config, state.as_kafka()).await,
        Change::Reconfigure => rest.reconfigure(url, name, config).await,
        Change::Turn(verb) => rest.turn(url, name, verb).await,
    }
}
