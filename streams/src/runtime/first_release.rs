//! Workers of release 0.1 in the group, which read aborted changelog records as state.

use super::error::SessionError;
use super::thread::StreamThread;
use client::ClientError;

/// Ends a worker's name in its group, by which others tell it from a worker of release 0.1.
pub(super) const NAME_SUFFIX: &str = "-2";

impl StreamThread {
    async fn members_of_first_release(&self) -> Result<Vec<String>, ClientError> {
        let group = self.workshop.admin.describe_group(&self.workshop.application_id).await?;
        let names = group.members.iter().filter_map(|member| member.instance_id.as_deref());
        Ok(names.filter(|name| is_of_first_release(name)).map(str::to_owned).collect())
    }

    pub(super) async fn member_of_first_release(&self) -> Result<Option<String>, ClientError> {
        Ok(self.members_of_first_release().await?.pop())
    }

    /// The name under which the last worker in this state directory may still be in a classic group.
    pub(super) fn previous_name(&self) -> Result<String, SessionError> {
        let names = self.workshop.wait(self.members_of_first_release())?.unwrap_or_default();
        let old = self.instance_id.strip_suffix(NAME_SUFFIX);
        let found = names.into_iter().find(|name| Some(name.as_str()) == old);
        Ok(found.unwrap_or_else(|| self.instance_id.clone()))
    }

    /// Shows whether such a worker has joined although this one uses transactions.
    pub(super) fn show_first_release(&self) -> Result<(), SessionError> {
        let Ok(name) = self.workshop.wait(self.member_of_first_release())? else { return Ok(()) };
        let warning = name.map(|name| {
            format!(
                "`{name}` is of release 0.1, and may read aborted changelog records as state: stop it, delete its state \
                 directory and upgrade it"
            )
        });
        if let Some(warning) = &warning {
            tracing::error!(app = %self.workshop.application_id, "{warning}");
        }
        self.workshop.board.set_group_warning(warning);
        Ok(())
    }
}

/// Such a name ends with a checksum of eight digits.
fn is_of_first_release(name: &str) -> bool {
    name.rsplit_once('-').is_some_and(|(_, last)| last.len() == 8)
}
