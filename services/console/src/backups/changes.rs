//! Takes backups, and starts and removes restores.

use archive_api::{RestoreRequest, Target, TopicSelection, admin};
use axum::response::Response;
use jiff::Timestamp;
use protocol::messages::IncrementalAlterConfigsRequest;

use super::RESTORE_PREFIX;
use crate::brokers::archive::read_status;
use crate::monitor::with_cluster;
use crate::{Context, Error, Params, Result};

const PAGE: &str = "/backups";

pub(super) async fn create_backup(cx: Context, form: Params) -> Result<Response> {
    let name = form.required("name")?.trim();
    let status =
        with_cluster(cx.clone(), async |cx, cluster| read_status(cx.client(), &cluster).await);
    let status = status.await?.ok_or_else(|| {
        Error::conflict("The cluster has no archive.").with_remedy("Set archive.url on every node.")
    })?;
    if !status.is_known {
        return Err(Error::unavailable("The controller has not reported the existing backups."));
    }
    // The cluster would accept the request, and keep the old point.
    if status.backups.contains_key(name) {
        return Err(Error::conflict(format!("The backup {name} already exists.")));
    }
    submit(&cx, &admin::create_backup(name)).await?;
    Ok(cx.redirect_with_notice(PAGE, &format!("Requested backup {name}.")))
}

pub(super) async fn create_restore(cx: Context, form: Params) -> Result<Response> {
    let topic = form.required("topic")?.trim();
    let new_name = form.get("new_name").map(str::trim).filter(|name| !name.is_empty());
    let selection = TopicSelection {
        name: topic.to_owned(),
        new_name: new_name.map(str::to_owned),
        ..TopicSelection::default()
    };
    let request =
        RestoreRequest { target: target(&form)?, topics: vec![selection], ..Default::default() };
    let name = format!("{RESTORE_PREFIX}{}", Timestamp::now().strftime("%Y%m%d-%H%M%S%.3f"));
    submit(&cx, &admin::create_restore(&name, &request)).await?;
    Ok(cx.redirect_with_notice(PAGE, &format!("Requested restore {name} of topic {topic}.")))
}

pub(super) async fn delete_restore(cx: Context, form: Params) -> Result<Response> {
    let name = form.required("name")?;
    if !name.starts_with(RESTORE_PREFIX) {
        return Err(Error::conflict(format!("The console did not start the restore {name}."))
            .with_remedy("Delete its resource, or run `vltava backup delete --restore`."));
    }
    submit(&cx, &admin::delete_restore(name)).await?;
    Ok(cx.redirect_with_notice(PAGE, &format!("Removed restore {name}.")))
}

fn target(form: &Params) -> Result<Target> {
    let backup = form.get("backup").map(str::to_owned);
    let time_ms = form.get("time").map(|_| form.time_ms("time")).transpose()?;
    if backup.is_some() && time_ms.is_some() {
        return Err(Error::invalid("Choose a backup or enter a time, but not both."));
    }
    let allows_partial = form.parse("allow_partial")?.unwrap_or(false);
    Ok(Target { backup, time_ms, allows_partial })
}

async fn submit(cx: &Context, request: &IncrementalAlterConfigsRequest) -> Result<()> {
    Ok(admin::check(&cx.admin().request(None, request).await?)?)
}
