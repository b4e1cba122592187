//! The calls to HDFS, each with a deadline.
//!
//! * `session`: the client and its thread. `names`: listing and renaming. `files`: reading and
//!   writing.

mod files;
mod names;
mod session;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hdfs_native::{Client, HdfsError};
use parking_lot::Mutex;

use crate::address::Address;
use crate::error::Failure;
use session::Session;

/// Timeout of a NameNode call.
const NAME_DEADLINE: Duration = Duration::from_secs(30);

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
    ) -> Result<T, Failure>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, HdfsError>> + Send + 'static,
    {
        let (session, owned) = (self.session()?, path.to_owned());
        let why =
            match tokio::time::timeout(deadline, session.run(|client| call(client, owned))).await {
                Ok(Ok(value)) => return Ok(value),
                Ok(Err(error)) => explain(&error)?,
                Err(_) => format!("no answer within {} s", deadline.as_secs()),
            };
        self.session.lock().take_if(|current| Arc::ptr_eq(current, &session));
        let server = self.cluster.address.server();
        Err(Failure::Passing(format!("cannot {action} hdfs://{server}{path}: {why}")))
    }

    fn session(&self) -> Result<Arc<Session>, Failure> {
        let mut current = self.session.lock();
        let session = match current.take() {
            Some(session) => session,
            None => Arc::new(Session::new(self.cluster.clone())?),
        };
        Ok(Arc::clone(current.insert(session)))
    }
}

/// Returns the cause without Java's stack trace, or fails if it is not retriable.
fn explain(error: &HdfsError) -> Result<String, Failure> {
    let first_line = |text: &str| text.lines().next().unwrap_or_default().to_owned();
    Ok(match error {
        HdfsError::OperationFailed(why) if why.contains("libgssapi") => {
            return Err(Failure::Fatal(
                "Kerberos for HDFS needs the library libgssapi_krb5.so.2 on the worker's machine; install the package \
                 libgssapi-krb5-2 (Debian, Ubuntu) or krb5-libs (Red Hat), and start the worker again"
                    .to_owned(),
            ));
        }
        HdfsError::UnsupportedFeature(why) if why.contains("encryption zone") => {
            return Err(Failure::Fatal(
                "the directory is in an encryption zone, which is not supported".into(),
            ));
        }
        HdfsError::GSSAPIError(_, _, why) => format!("Kerberos: {why}"),
        HdfsError::RPCError(class, why) | HdfsError::FatalRPCError(class, why) => {
            format!("{} ({})", first_line(why), class.rsplit('.').next().unwrap_or_default())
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
fn found<T>(result: Result<T, HdfsError>) -> Result<Option<T>, HdfsError> {
    match result {
        Err(error) if is_missing(&error) => Ok(None),
        other => other.map(Some),
    }
}
