//! XA transactions prepared at the first start. Their rows precede the start position but become
//! visible only on commit.

use std::time::Duration;

use super::session::Session;
use crate::error::{CdcError, LONG_OPERATION_TIMEOUT, with_timeout};
use crate::task::Shared;

const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The four columns of `XA RECOVER`.
type Id = [String; 4];

/// The XA transactions of the server at one moment.
#[derive(Debug)]
pub(super) struct Transactions {
    prepared: Option<Vec<Id>>,
    /// Number of commits started.
    commits: Vec<[String; 2]>,
}

impl Transactions {
    pub(super) async fn read(session: &mut Session) -> Result<Transactions, CdcError> {
        let commits = count_commits(session).await?;
        Ok(Transactions { prepared: prepared(session).await?, commits })
    }

    pub(super) fn is_prepared_unknown(&self) -> bool {
        self.prepared.is_none()
    }

    /// Waits for prepared transactions to end. Returns whether any may have been prepared since
    /// `self` was read.
    pub(super) async fn wait_for_prepared(
        &self,
        session: &mut Session,
        shared: &Shared,
    ) -> Result<bool, CdcError> {
        let mut pending = prepared(session).await?.unwrap_or_default();
        let is_idle = self.prepared.as_ref().is_none_or(Vec::is_empty)
            && pending.is_empty()
            && count_commits(session).await? == self.commits;
        with_timeout(LONG_OPERATION_TIMEOUT, async {
            while !pending.is_empty() {
                let note = "waits for the prepared transactions that XA RECOVER lists to end";
                shared.set_note(Some(note.to_owned()));
                tokio::time::sleep(CHECK_INTERVAL).await;
                let current = prepared(session).await?.unwrap_or_default();
                pending.retain(|id| current.contains(id));
            }
            shared.set_note(None);
            Ok::<_, CdcError>(!is_idle)
        })
        .await
    }
}

async fn count_commits(session: &mut Session) -> Result<Vec<[String; 2]>, CdcError> {
    session.rows("SHOW GLOBAL STATUS LIKE 'Com_xa_commit'").await
}

/// Lists prepared transactions, or returns `None` without the privilege. Both that privilege and XA
/// are rare on MySQL. One prepared before a server restart is not counted, so its commit appears
/// without its start.
async fn prepared(session: &mut Session) -> Result<Option<Vec<Id>>, CdcError> {
    match session.rows("XA RECOVER").await {
        Err(CdcError::Retriable(message))
            if message.contains("XAER_RMERR") || message.contains("XA_RECOVER_ADMIN") => {}
        prepared => return prepared.map(Some),
    }
    let start_counts = session.rows("SHOW GLOBAL STATUS LIKE 'Com_xa_start'").await?;
    if start_counts.iter().all(|[_, count]| count == "0") {
        return Ok(None);
    }
    Err(CdcError::Fatal(
        "the server has XA transactions, and the first start has to see which are prepared; grant the user XA_RECOVER_ADMIN".to_owned(),
    ))
}
