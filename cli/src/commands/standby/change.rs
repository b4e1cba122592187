//! Submits or withdraws a change of role, and waits for the result.

use std::cell::{Cell, RefCell};
use std::io::{self, Write};
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail, ensure};
use archive_api::{Role, RoleChange, StandbyStatus, Status, admin};
use serde::Serialize;

use super::status::{CopiedView, PromotionView, change_name, field, role_name};
use crate::commands::backup::report::Report;
use crate::commands::backup::session::{Observed, Session, SessionArgs, is_rejection};
use crate::shutdown;
use crate::terminal::Terminal;

/// How long the status may lack a stored request, since it is the controller's last report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(30);
/// The same, once the request has been reported.
const WITHDRAWAL_TIMEOUT: Duration = Duration::from_secs(5);
const HOW_TO_CANCEL: &str =
    "Repeat the command to wait for it, or withdraw it with `vltava standby cancel`.";

/// The role that a command has ended with.
#[derive(Debug, Serialize)]
pub(super) struct Outcome {
    role: &'static str,
    /// The standby's last restore points before a failover.
    copied: Option<CopiedView>,
    /// The last promotion, if the command was for one.
    promotion: Option<PromotionView>,
}

/// The state of a change in one status.
#[derive(Debug, PartialEq, Eq)]
enum State {
    Finished,
    Waiting(String),
    /// The change is not reported yet, or was withdrawn or replaced.
    Absent,
}

/// Requests `change`, and waits until the cluster has the new role.
pub(super) async fn request(
    change: RoleChange,
    args: &SessionArgs,
    terminal: &Terminal,
) -> anyhow::Result<Outcome> {
    let name = change_name(change);
    let (session, status) = Session::open(args, terminal).await?;
    let before = status.standby.unwrap_or_default();
    ensure!(
        before.peer.is_some() || before.role != Role::Primary || change != RoleChange::Demote,
        "the cluster has no peer; set archive.peer.url on every node"
    );
    let mut copied = None;
    if let RoleChange::Failover { allows_partial } = change
        && before.role == Role::Standby
    {
        warn_of_loss(&before, allows_partial, terminal);
        copied = Some(before.copied);
    }

    let stop = shutdown::on_signal()?;
    let submitted = stop.run_until_cancelled(session.change(&admin::change_role(change))).await;
    match submitted.unwrap_or_else(|| Err(anyhow!("interrupted"))) {
        Ok(()) => {}
        Err(error) if is_rejection(&error) => {
            return Err(error.context(format!("cannot request the {name}")));
        }
        Err(error) => bail!("{error:#}\nThe request for the {name} may be stored. {HOW_TO_CANCEL}"),
    }

    let copied = RefCell::new(copied);
    let absent_since = Cell::new(None);
    let absence_limit = Cell::new(REPORT_TIMEOUT);
    let observe = |status: Status| {
        let status = status.standby.unwrap_or_default();
        // A primary reports the points in its peer's region instead.
        if status.role == Role::Standby
            && let Some(copied) = copied.borrow_mut().as_mut()
        {
            copied.clone_from(&status.copied);
        }
        let since = absent_since.take().unwrap_or_else(Instant::now);
        match state(change, &status) {
            State::Finished => Observed::Finished(Some(status)),
            State::Waiting(text) => {
                absence_limit.set(WITHDRAWAL_TIMEOUT);
                Observed::InProgress(text)
            }
            State::Absent if since.elapsed() >= absence_limit.get() => Observed::Finished(None),
            State::Absent => {
                absent_since.set(Some(since));
                Observed::InProgress("Waiting for the controller to report the request".to_owned())
            }
        }
    };
    let watched = stop.run_until_cancelled(session.watch(observe)).await;
    let after = match watched.unwrap_or_else(|| Err(anyhow!("interrupted"))) {
        Ok(Some(status)) => status,
        Ok(None) => bail!(
            "the request for the {name} was withdrawn, or another change has overtaken it; see `vltava standby status`"
        ),
        Err(error) if absent_since.get().is_some() => {
            bail!("{error:#}\nThe request for the {name} may be stored. {HOW_TO_CANCEL}")
        }
        Err(error) => bail!(
            "{error:#}\nThe request for the {name} is still stored, and the cluster will carry it \
             out when it can. {HOW_TO_CANCEL}"
        ),
    };
    Ok(Outcome {
        role: role_name(after.role),
        copied: copied.into_inner().map(Into::into),
        promotion: if after.role == Role::Primary { after.promotion.map(Into::into) } else { None },
    })
}

/// Withdraws the requested change, and waits until the cluster is back in its former role.
pub(super) async fn cancel(args: &SessionArgs, terminal: &Terminal) -> anyhow::Result<Outcome> {
    let (session, status) = Session::open(args, terminal).await?;
    let former = match status.role() {
        Role::Primary | Role::Demoting => Role::Primary,
        Role::Standby | Role::Promoting => Role::Standby,
    };
    session.change(&admin::cancel_role_change()).await.context("cannot withdraw the request")?;
    let observe = |status: Status| {
        let status = status.standby.unwrap_or_default();
        if status.requested.is_some() || status.role == Role::Demoting && !status.is_fenced {
            return Observed::InProgress("Waiting for the cancellation".to_owned());
        }
        Observed::Finished(status.role)
    };
    let role = session
        .watch(observe)
        .await
        .context("the request is withdrawn, but the role is unknown")?;
    ensure!(role != Role::Demoting, "the cluster is fenced, so its demotion cannot be cancelled");
    let name = role_name(role);
    ensure!(role == former, "it is too late to cancel the change; the cluster's role is {name}");
    Ok(Outcome { role: name, copied: None, promotion: None })
}

fn warn_of_loss(status: &StandbyStatus, allows_partial: bool, terminal: &Terminal) {
    terminal.warning(if allows_partial {
        "a failover loses the records after the newest copy, and more in lagging topics. It can \
         split transactions."
    } else {
        "a failover loses the records after the complete copy."
    });
    for line in CopiedView::from(status.copied.clone()).lines() {
        terminal.line(&line);
    }
}

fn target(change: RoleChange) -> Role {
    match change {
        RoleChange::Demote => Role::Standby,
        RoleChange::Promote | RoleChange::Failover { .. } => Role::Primary,
    }
}

fn state(change: RoleChange, status: &StandbyStatus) -> State {
    let heading_for = match (status.requested, status.role) {
        (Some(requested), _) => target(requested),
        (None, Role::Demoting) if status.is_fenced => Role::Standby,
        // A demotion without a request is being cancelled.
        (None, Role::Primary | Role::Promoting | Role::Demoting) => Role::Primary,
        (None, Role::Standby) => Role::Standby,
    };
    if heading_for != target(change) {
        return State::Absent;
    }
    if status.role == heading_for {
        return State::Finished;
    }
    let reasons = [&status.waiting_for, &status.error].into_iter().flatten();
    let mut reasons: Vec<_> = reasons.map(String::as_str).collect();
    reasons.dedup();
    let reason =
        if reasons.is_empty() { String::new() } else { format!(": {}", reasons.join("; ")) };
    State::Waiting(format!("Waiting for the {}{reason}", change_name(change)))
}

impl Report for Outcome {
    fn write_text(&self, out: &mut impl Write) -> io::Result<()> {
        let mut lines = vec![field("Role", self.role)];
        lines.extend(self.promotion.iter().flat_map(PromotionView::lines));
        lines.extend(self.copied.iter().flat_map(CopiedView::lines));
        writeln!(out, "{}", lines.join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use RoleChange::{Demote, Promote};

    use super::*;

    fn state_of(change: RoleChange, role: Role, requested: Option<RoleChange>) -> State {
        state(change, &StandbyStatus { role, requested, ..StandbyStatus::default() })
    }

    #[test]
    fn finishes_only_in_the_new_role_without_an_opposite_request() {
        assert_eq!(state_of(Promote, Role::Primary, None), State::Finished);
        assert_eq!(state_of(Demote, Role::Standby, None), State::Finished);
        assert_eq!(state_of(Promote, Role::Primary, Some(Demote)), State::Absent);
        assert_eq!(state_of(Demote, Role::Standby, Some(Promote)), State::Absent);
        assert_eq!(state_of(Promote, Role::Standby, None), State::Absent);
        assert_eq!(state_of(Demote, Role::Promoting, None), State::Absent);
        assert_eq!(state_of(Demote, Role::Demoting, None), State::Absent);
    }

    #[test]
    fn waits_for_a_change_that_is_stored_or_has_begun() {
        let failover = RoleChange::Failover { allows_partial: false };
        for (change, role, requested) in [
            (Promote, Role::Promoting, None),
            (Promote, Role::Standby, Some(failover)),
            (Promote, Role::Demoting, Some(Promote)),
            (Demote, Role::Demoting, Some(Demote)),
        ] {
            assert!(matches!(state_of(change, role, requested), State::Waiting(_)), "{role:?}");
        }
    }

    #[test]
    fn names_the_reason_and_the_error() {
        let status = StandbyStatus {
            requested: Some(Demote),
            waiting_for: Some("the peer is behind".to_owned()),
            error: Some("403".to_owned()),
            ..StandbyStatus::default()
        };
        let expected = "Waiting for the demotion: the peer is behind; 403";
        assert_eq!(state(Demote, &status), State::Waiting(expected.to_owned()));
    }
}
