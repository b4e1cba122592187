//! Emits a file's records with their offsets.

use connect_api::{ConnectError, ConnectRecord};

use super::failure::Failure;
use super::file::OpenFile;
use super::listed::Due;
use super::position::Progress;
use super::reader::{Reader, Status};
use super::settings::OnError;

impl Reader {
    /// Reads one record ahead, because the last record's offset marks the file as complete.
    pub(super) async fn read(
        &mut self,
        due: &Due,
        opened: Result<OpenFile, Failure>,
    ) -> Result<(), Failure> {
        let (mut progress, mut held) = (Progress { records: due.skip, is_complete: false }, None);
        let end = match opened {
            Err(failure) => Err(failure),
            Ok(mut file) => {
                self.status.send_replace(Status::Reading);
                let mut within = None;
                loop {
                    let record = match file.next(&self.link).await {
                        Ok(Some(record)) => record,
                        other => break other.map(drop),
                    };
                    if let Some(record) = held.replace(record) {
                        let mut place = within
                            .get_or_insert_with(|| self.offsets.advance(due, progress))
                            .clone();
                        progress.add_to(&mut place.1);
                        self.batches.push(record, place).await?;
                    }
                    progress.records += 1;
                }
            }
        };
        let end = end.or_else(|failure| self.tolerate(due, failure));
        progress.is_complete = end.is_ok();
        if progress.is_complete || held.is_some() {
            // For an empty record, the worker only commits the offset.
            let place = self.offsets.advance(due, progress);
            self.batches.push(held.unwrap_or_default(), place).await?;
            if let Some(page) = self.offsets.page(due) {
                self.batches.push(ConnectRecord::default(), page).await?;
            }
        }
        end
    }

    /// Decides whether to skip the rest of a file.
    fn tolerate(&self, due: &Due, failure: Failure) -> Result<(), Failure> {
        let (Failure::Content(why), file) = (&failure, &due.file.rank.path) else {
            return Err(failure);
        };
        match self.settings.on_error {
            OnError::Fail => {
                let advice = "remove it, or set behavior.on.error=log";
                return Err(ConnectError::fatal(format!("{file}: {why}; {advice}")).into());
            }
            OnError::Log => tracing::warn!(file, why, "skipping the rest of a file"),
            OnError::Ignore => {}
        }
        Ok(())
    }
}
