//! The calls to HDFS, each with a deadline.

mod session;

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hdfs_native::client::{FileStatus, ListStatusIterator};
use hdfs_native::file::FileWriter;
use hdfs_native::{Client, HdfsError, WriteOptions};
use parking_lot::Mutex;
use session::Session;

use crate::address::Address;
use crate::error::SinkError;
use crate::protocol::{Request, Response, Steps};

const DIR_PERMISSION: u32 = 0o755;
const FILE_PERMISSION: u32 = 0o644;
const NO_TICKET: &str = "Kerberos: the NameNode requires a ticket, and the worker has none; check \
    hdfs.authentication.kerberos, test the login with `kinit -kt KEYTAB PRINCIPAL`, and install \
    the package libgssapi-krb5-2 (Debian, Ubuntu) or krb5-libs (Red Hat)";
/// Names that are read within one deadline.
const PAGE: usize = 1000;

/// Timeout of a data transfer, whose size is roughly bounded by the task's memory budget.
const DATA_NODE_TIMEOUT: Duration = Duration::from_secs(120);

/// Timeout of a NameNode call.
const NAME_NODE_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    pub(crate) address: Address,
    pub(crate) conf_dir: Option<PathBuf>,
    pub(crate) kerberos: Option<Kerberos>,
}

#[derive(Clone, Debug)]
pub(crate) struct Kerberos {
    pub(crate) principal: String,
    pub(crate) keytab: PathBuf,
}

/// Connects when it is first used, and again after a failure.
pub(crate) struct Hdfs {
    cluster: Cluster,
    session: Mutex<Option<Arc<Session>>>,
}

impl Hdfs {
    pub(crate) fn new(cluster: Cluster) -> Hdfs {
        Hdfs { cluster, session: Mutex::default() }
    }

    /// `action` and `path` appear in the error message.
    async fn call<T, F>(
        &self,
        (action, path): (&str, &str),
        deadline: Duration,
        call: impl FnOnce(Client, String) -> F + Send + 'static,
    ) -> Result<T, SinkError>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, HdfsError>> + Send + 'static,
    {
        let session = self.session()?;
        let owned = path.to_owned();
        let reason =
            match tokio::time::timeout(deadline, session.run(|client| call(client, owned))).await {
                Ok(Ok(value)) => return Ok(value),
                Ok(Err(error)) => classify_error(&error)?,
                Err(_) => format!("no answer within {} s", deadline.as_secs()),
            };
        self.session.lock().take_if(|current| Arc::ptr_eq(current, &session));
        let server = self.cluster.address.server();
        Err(SinkError::Retriable(format!("cannot {action} hdfs://{server}{path}: {reason}")))
    }

    fn session(&self) -> Result<Arc<Session>, SinkError> {
        let mut current = self.session.lock();
        let session = match current.take() {
            Some(session) => session,
            None => Arc::new(Session::new(self.cluster.clone())?),
        };
        Ok(Arc::clone(current.insert(session)))
    }

    /// Also creates parent directories.
    pub(crate) async fn create(&self, path: &str, chunks: Vec<Bytes>) -> Result<(), SinkError> {
        self.call(("write", path), DATA_NODE_TIMEOUT, |client, path| async move {
            let options = WriteOptions::default().permission(FILE_PERMISSION);
            write(client.create(&path, options).await?, chunks).await
        })
        .await
    }

    pub(crate) async fn append(&self, path: &str, chunks: Vec<Bytes>) -> Result<(), SinkError> {
        self.call(("append to", path), DATA_NODE_TIMEOUT, |client, path| async move {
            write(client.append(&path).await?, chunks).await
        })
        .await
    }

    /// Recovers an abandoned file's lease. Returns whether the file is now closed or missing.
    pub(crate) async fn recover_lease(&self, path: &str) -> Result<bool, SinkError> {
        self.call(("close", path), NAME_NODE_TIMEOUT, |client, path| async move {
            Ok(ignore_not_found(client.recover_lease(&path).await)?.unwrap_or(true))
        })
        .await
    }

    /// Reads up to `max` trailing bytes. A missing file is empty.
    pub(crate) async fn read_tail(&self, path: &str, max: usize) -> Result<Bytes, SinkError> {
        self.call(("read", path), DATA_NODE_TIMEOUT, move |client, path| async move {
            let Some(file) = ignore_not_found(client.read(&path).await)? else {
                return Ok(Bytes::new());
            };
            let length = file.file_length().min(max);
            file.read_range(file.file_length() - length, length).await
        })
        .await
    }

    /// Reads a range. The result is empty if the file is missing or too short.
    pub(crate) async fn read(&self, path: &str, range: Range<u64>) -> Result<Bytes, SinkError> {
        let start = range.start as usize;
        let end = range.end as usize;
        self.call(("read", path), DATA_NODE_TIMEOUT, move |client, path| async move {
            match ignore_not_found(client.read(&path).await)? {
                Some(file) if end <= file.file_length() => {
                    file.read_range(start, end - start).await
                }
                _ => Ok(Bytes::new()),
            }
        })
        .await
    }

    /// Sends all requests. Can be retried after a transient failure.
    pub(crate) async fn run(&self, steps: &mut (impl Steps + Send)) -> Result<(), SinkError> {
        while let Some(request) = steps.request() {
            steps.handle_response(self.send(request).await?)?;
        }
        Ok(())
    }

    async fn send(&self, request: Request) -> Result<Response, SinkError> {
        let mut names = Vec::new();
        match request {
            Request::List(dir) => {
                self.list(&dir, |name, _| names.push(name.to_owned())).await?;
            }
            Request::ListFiles(dir) => {
                self.walk(&dir, |_| true, |path| names.push(path.to_owned())).await?;
            }
            Request::MakeDir(path) => {
                return self.make_dir(&path).await.map(|()| Response::Done);
            }
            Request::Remove(path) => return self.remove(&path).await.map(|()| Response::Done),
            Request::Rename { from, to } => return self.rename(&from, to).await,
            Request::Exists(path) => {
                return Ok(self
                    .length(&path)
                    .await?
                    .map_or(Response::NotFound, |_| Response::Done));
            }
        }
        Ok(Response::Names(names))
    }

    pub(crate) async fn make_dir(&self, path: &str) -> Result<(), SinkError> {
        self.call(("create", path), NAME_NODE_TIMEOUT, |client, path| async move {
            client.mkdirs(&path, DIR_PERMISSION, true).await
        })
        .await
    }

    pub(crate) async fn remove(&self, path: &str) -> Result<(), SinkError> {
        self.call(("remove", path), NAME_NODE_TIMEOUT, |client, path| async move {
            client.delete(&path, true).await.map(drop)
        })
        .await
    }

    pub(crate) async fn rename(&self, from: &str, to: String) -> Result<Response, SinkError> {
        self.call(("rename", from), NAME_NODE_TIMEOUT, |client, from| async move {
            match ignore_not_found(client.rename(&from, &to, false).await) {
                Err(HdfsError::AlreadyExists(_)) => Ok(Response::AlreadyExists),
                other => Ok(other?.map_or(Response::NotFound, |()| Response::Done)),
            }
        })
        .await
    }

    /// `None` if the path is not there.
    pub(crate) async fn length(&self, path: &str) -> Result<Option<usize>, SinkError> {
        self.call(("look at", path), NAME_NODE_TIMEOUT, |client, path| async move {
            Ok(ignore_not_found(client.get_file_info(&path).await)?.map(|status| status.length))
        })
        .await
    }

    /// Visits the relative paths of the files that query engines read under a directory.
    pub(crate) async fn visible_files(
        &self,
        root: &str,
        visit: impl FnMut(&str) + Send,
    ) -> Result<(), SinkError> {
        self.walk(root, |name| !name.starts_with(['.', '_']) || name.contains(['=', '+']), visit)
            .await
    }

    /// Visits the relative paths of the files under a directory whose segments `filter` accepts.
    pub(crate) async fn walk(
        &self,
        root: &str,
        filter: fn(&str) -> bool,
        mut visit: impl FnMut(&str) + Send,
    ) -> Result<(), SinkError> {
        let mut dirs = vec![String::new()];
        while let Some(dir) = dirs.pop() {
            let on_entry = |name: &str, is_dir| match (filter(name), is_dir) {
                (true, true) => dirs.push(format!("{dir}{name}/")),
                (true, false) => visit(&format!("{dir}{name}")),
                (false, _) => {}
            };
            self.list(format!("{root}/{dir}").trim_end_matches('/'), on_entry).await?;
        }
        Ok(())
    }

    /// Visits each entry with an is-directory flag, one page at a time.
    async fn list(
        &self,
        dir: &str,
        mut visit: impl FnMut(&str, bool) + Send,
    ) -> Result<(), SinkError> {
        let mut remaining = None;
        loop {
            let next_page = self.call(("list", dir), NAME_NODE_TIMEOUT, |client, dir| {
                read_page(remaining.unwrap_or_else(|| client.list_status_iter(&dir, false)))
            });
            let (page, listing) = next_page.await?;
            for status in &page {
                visit(status.path.rsplit('/').next().unwrap_or_default(), status.isdir);
            }
            if page.len() < PAGE {
                return Ok(());
            }
            remaining = Some(listing);
        }
    }
}

async fn read_page(
    listing: ListStatusIterator,
) -> Result<(Vec<FileStatus>, ListStatusIterator), HdfsError> {
    let mut page = Vec::new();
    while page.len() < PAGE
        && let Some(status) = ignore_not_found(listing.next().await.transpose())?.flatten()
    {
        page.push(status);
    }
    Ok((page, listing))
}

async fn write(mut file: FileWriter, chunks: Vec<Bytes>) -> Result<(), HdfsError> {
    for chunk in chunks {
        file.write_bytes(chunk).await?;
    }
    file.close().await
}

/// Returns the cause without Java's stack trace, or fails if it is not retriable.
fn classify_error(error: &HdfsError) -> Result<String, SinkError> {
    let first_line = |text: &str| text.lines().next().unwrap_or_default().to_owned();
    Ok(match error {
        HdfsError::OperationFailed(reason) | HdfsError::SASLError(reason)
            if reason.contains("libgssapi") =>
        {
            return Err(SinkError::Fatal(
                "Kerberos for HDFS needs the library libgssapi_krb5.so.2 on the worker's machine; install the package \
                 libgssapi-krb5-2 (Debian, Ubuntu) or krb5-libs (Red Hat), and start the worker again"
                    .to_owned(),
            ));
        }
        HdfsError::UnsupportedFeature(reason) if reason.contains("encryption zone") => {
            return Err(SinkError::Fatal(
                "the directory is in an encryption zone, which is not supported".into(),
            ));
        }
        HdfsError::GSSAPIError(_, _, reason) => format!("Kerberos: {reason}"),
        // The library does not report why it has no ticket.
        HdfsError::NoSASLMechanism => NO_TICKET.to_owned(),
        HdfsError::RPCError(class, reason) | HdfsError::FatalRPCError(class, reason) => {
            format!("{} ({})", first_line(reason), class.rsplit('.').next().unwrap_or_default())
        }
        other => first_line(&other.to_string()),
    })
}

fn is_missing(error: &HdfsError) -> bool {
    match error {
        HdfsError::RPCError(class, _) => class == "java.io.FileNotFoundException",
        other => matches!(other, HdfsError::FileNotFound(_)),
    }
}

/// Maps a not-found error to `None`.
fn ignore_not_found<T>(result: Result<T, HdfsError>) -> Result<Option<T>, HdfsError> {
    match result {
        Err(error) if is_missing(&error) => Ok(None),
        other => other.map(Some),
    }
}
