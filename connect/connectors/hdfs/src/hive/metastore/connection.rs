//! [`Connection`]: to whichever of a metastore's servers answers.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::error::Failure;
use crate::hive::thrift::{self, ReadError, Reply, Struct};

const DEADLINE: Duration = Duration::from_secs(60);
const CONNECT_DEADLINE: Duration = Duration::from_secs(4);
const READ_BYTES: usize = 256 << 10;

pub(super) struct Connection {
    /// The one in use is the first.
    servers: Vec<String>,
    stream: Option<TcpStream>,
}

/// A method's result, or the message of its expected exception.
type Returned = Result<Struct, String>;

impl Connection {
    pub(super) fn new(servers: Vec<String>) -> Connection {
        Connection { servers, stream: None }
    }

    pub(super) fn close(&mut self) {
        self.stream = None;
    }

    /// Calls are idempotent, so they fail over to the next server.
    pub(super) async fn call(
        &mut self,
        method: &str,
        arguments: Struct,
        expected: i16,
    ) -> Result<Returned, Failure> {
        let (request, mut causes) = (thrift::call(method, &arguments), Vec::new());
        for server in self.servers.clone() {
            let refused = |why: &str| {
                Failure::Passing(format!("the metastore {server} rejected {method}: {why}"))
            };
            let reply = tokio::time::timeout(DEADLINE, self.exchange(&server, &request)).await;
            match reply
                .unwrap_or_else(|_| Err(format!("no answer within {} s", DEADLINE.as_secs())))
            {
                Ok(Reply::Failed(why)) => return Err(refused(&why)),
                Ok(Reply::Result(fields)) => {
                    return match fields.0.keys().next().copied().unwrap_or(0) {
                        0 => Ok(Ok(fields.child(0))),
                        field if field == expected => {
                            Ok(Err(fields.child(field).text(1).to_owned()))
                        }
                        field => Err(refused(fields.child(field).text(1))),
                    };
                }
                Err(why) => causes.push(format!("{server}: {why}")),
            }
            self.servers.rotate_left(1);
        }
        Err(Failure::Passing(format!("cannot reach the metastore ({})", causes.join("; "))))
    }

    async fn exchange(&mut self, server: &str, request: &[u8]) -> Result<Reply, String> {
        // Take the stream so that a failed or cancelled call leaves no stale response.
        let mut connection = match self.stream.take() {
            Some(connection) => connection,
            None => {
                let connected =
                    tokio::time::timeout(CONNECT_DEADLINE, TcpStream::connect(server)).await;
                connected
                    .map_err(|_| "it does not take the connection")?
                    .map_err(|error| error.to_string())?
            }
        };
        connection.write_all(request).await.map_err(|error| error.to_string())?;
        let mut answer = Vec::new();
        loop {
            answer.reserve(READ_BYTES);
            if connection.read_buf(&mut answer).await.map_err(|error| error.to_string())? == 0 {
                return Err("it has closed the connection; it may ask for SASL or TLS, which are not supported".into());
            }
            match thrift::read_reply(&answer) {
                Err(ReadError::Incomplete) => {}
                Err(error) => return Err(error.to_string()),
                Ok(reply) => {
                    self.stream = Some(connection);
                    return Ok(reply);
                }
            }
        }
    }
}
