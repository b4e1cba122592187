//! Listing, renaming and removing.

use hdfs_native::HdfsError;
use hdfs_native::client::{FileStatus, ListStatusIterator};

use super::{Hdfs, NAME_DEADLINE, found};
use crate::error::Failure;
use crate::protocol::{Answer, Request, Steps};

const DIR_PERMISSION: u32 = 0o755;
/// Names that are read within one deadline.
const PAGE: usize = 1000;

impl Hdfs {
    /// Sends all requests. Can be retried after a transient failure.
    pub(crate) async fn run(&self, steps: &mut (impl Steps + Send)) -> Result<(), Failure> {
        while let Some(request) = steps.request() {
            steps.answer(self.send(request).await?)?;
        }
        Ok(())
    }

    async fn send(&self, request: Request) -> Result<Answer, Failure> {
        let mut names = Vec::new();
        match request {
            Request::List(folder) => {
                self.list(&folder, |name, _| names.push(name.to_owned())).await?;
            }
            Request::ListFiles(folder) => {
                self.walk(&folder, |_| true, |path| names.push(path.to_owned())).await?;
            }
            Request::MakeFolder(path) => {
                return self.make_dir(&path).await.map(|()| Answer::Done);
            }
            Request::Remove(path) => return self.remove(&path).await.map(|()| Answer::Done),
            Request::Rename { from, to } => return self.rename(&from, to).await,
            Request::Exists(path) => {
                return Ok(self.length(&path).await?.map_or(Answer::Missing, |_| Answer::Done));
            }
        }
        Ok(Answer::Names(names))
    }

    pub(crate) async fn make_dir(&self, path: &str) -> Result<(), Failure> {
        self.call(("create", path), NAME_DEADLINE, |client, path| async move {
            client.mkdirs(&path, DIR_PERMISSION, true).await
        })
        .await
    }

    pub(crate) async fn remove(&self, path: &str) -> Result<(), Failure> {
        self.call(("remove", path), NAME_DEADLINE, |client, path| async move {
            client.delete(&path, true).await.map(drop)
        })
        .await
    }

    pub(crate) async fn rename(&self, from: &str, to: String) -> Result<Answer, Failure> {
        self.call(("rename", from), NAME_DEADLINE, |client, from| async move {
            match found(client.rename(&from, &to, false).await) {
                Err(HdfsError::AlreadyExists(_)) => Ok(Answer::Taken),
                other => Ok(other?.map_or(Answer::Missing, |()| Answer::Done)),
            }
        })
        .await
    }

    /// `None` if the path is not there.
    pub(crate) async fn length(&self, path: &str) -> Result<Option<usize>, Failure> {
        self.call(("look at", path), NAME_DEADLINE, |client, path| async move {
            Ok(found(client.get_file_info(&path).await)?.map(|status| status.length))
        })
        .await
    }

    /// Visits the relative paths of the files that query engines read under a directory.
    pub(crate) async fn visible_files(
        &self,
        root: &str,
        visit: impl FnMut(&str) + Send,
    ) -> Result<(), Failure> {
        self.walk(root, |name| !name.starts_with(['.', '_']) || name.contains(['=', '+']), visit)
            .await
    }

    async fn walk(
        &self,
        root: &str,
        wants: fn(&str) -> bool,
        mut visit: impl FnMut(&str) + Send,
    ) -> Result<(), Failure> {
        let mut folders = vec![String::new()];
        while let Some(folder) = folders.pop() {
            let sort = |name: &str, is_folder| match (wants(name), is_folder) {
                (true, true) => folders.push(format!("{folder}{name}/")),
                (true, false) => visit(&format!("{folder}{name}")),
                (false, _) => {}
            };
            self.list(format!("{root}/{folder}").trim_end_matches('/'), sort).await?;
        }
        Ok(())
    }

    /// Visits each entry with an is-directory flag, one page at a time.
    async fn list(
        &self,
        folder: &str,
        mut visit: impl FnMut(&str, bool) + Send,
    ) -> Result<(), Failure> {
        let mut rest = None;
        loop {
            let reading = self.call(("list", folder), NAME_DEADLINE, |client, folder| {
                read_page(rest.unwrap_or_else(|| client.list_status_iter(&folder, false)))
            });
            let (page, listing) = reading.await?;
            for status in &page {
                visit(status.path.rsplit('/').next().unwrap_or_default(), status.isdir);
            }
            if page.len() < PAGE {
                return Ok(());
            }
            rest = Some(listing);
        }
    }
}

async fn read_page(
    listing: ListStatusIterator,
) -> Result<(Vec<FileStatus>, ListStatusIterator), HdfsError> {
    let mut page = Vec::new();
    while page.len() < PAGE
        && let Some(status) = found(listing.next().await.transpose())?.flatten()
    {
        page.push(status);
    }
    Ok((page, listing))
}
