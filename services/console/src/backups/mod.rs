//! Backups: the archive's named restore points, and restores of topics.
//!
//! A form only submits a request. The brokers authorize it, store it and do the work.

mod changes;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::sync::Arc;

use archive_api::{PointId, Role, Status};
use axum::Router;
use axum::response::Response;
use axum::routing::{get, post};
use serde::Serialize;

use crate::brokers::archive::{Restore, read_status};
use crate::monitor::{Observation, with_cluster};
use crate::paging::Pager;
use crate::{Context, Result, Section, files};

pub(crate) const SECTION: Section = Section { routes, files: files!["backups/list.html"] };

/// Begins the names of the console's restores. It removes no others, because the operator would run
/// the restore of a resource again.
pub(crate) const RESTORE_PREFIX: &str = "vltava-console-";

fn routes() -> Router {
    Router::new()
        .route("/backups", get(|cx: Context| with_cluster(cx, list)).post(changes::create_backup))
        .route("/backups/restores", post(changes::create_restore))
        .route("/backups/restores/delete", post(changes::delete_restore))
}

#[derive(Serialize)]
struct ListView {
    /// Absent if the cluster has no archive.
    archive: Option<ArchiveView>,
}

#[derive(Serialize)]
struct ArchiveView {
    is_known: bool,
    /// Only a primary takes backups and restores topics.
    is_primary: bool,
    location: Option<String>,
    /// The start and the end of the period to which topics can be restored.
    range_ms: Option<[i64; 2]>,
    /// The reason that a new backup would wait.
    delay_reason: Option<String>,
    backups: Vec<Backup>,
    /// The backups that have a point, the newest first.
    restorable: Vec<String>,
    restores: Vec<Restore>,
    pager: Pager,
}

#[derive(Serialize)]
struct Backup {
    name: String,
    /// Absent until the next complete restore point.
    point: Option<PointId>,
    damage: Option<String>,
}

async fn list(cx: Context, observed: Arc<Observation>) -> Result<Response> {
    let status = read_status(cx.client(), &observed).await?;
    let archive = status.map(|status| ArchiveView::new(&cx, status));
    cx.render("backups/list.html", &ListView { archive })
}

impl ArchiveView {
    fn new(cx: &Context, status: Status) -> Self {
        let backups = status.backups.iter().map(|(name, point)| Backup {
            name: name.clone(),
            point: *point,
            damage: status.damaged_backups.get(name).cloned(),
        });
        let mut backups: Vec<_> = backups.collect();
        backups.sort_by_key(|backup| backup.point.map(|point| Reverse(point.sequence)));
        let restorable = backups.iter().filter(|it| it.point.is_some()).map(|it| it.name.clone());
        // The oldest point is the later one if all retained points are partial.
        let range_ms = status.newest_point.map(|newest| {
            let oldest = status.oldest_point.unwrap_or(newest);
            [oldest.time_ms.min(newest.time_ms), newest.time_ms]
        });
        Self {
            is_known: status.is_known,
            is_primary: status.role() == Role::Primary,
            range_ms,
            delay_reason: status.backup_delay_reason().map(str::to_owned),
            location: status.location,
            restorable: restorable.collect(),
            restores: status.restores.into_iter().map(Restore::from).collect(),
            pager: cx.listing().page(&mut backups),
            backups,
        }
    }
}
