//! Opens a binlog file and verifies that it matches the stored offset.

use futures_util::StreamExt;
use mysql_async::binlog::events::BinlogEventHeader;
use mysql_async::{BinlogStream, BinlogStreamRequest};

use crate::error::{CdcError, RESPONSE_TIMEOUT, with_timeout};
use crate::mysql::session::Session;
use crate::mysql::{Options, events};
use crate::position::LogPosition;
use crate::settings::{Settings, SnapshotMode};

/// Enables five-second heartbeats and MariaDB's native transaction start events.
const SETUP: &str = "SET @master_heartbeat_period = 5000000000, @source_heartbeat_period = 5000000000, @mariadb_slave_capability = 4";

pub(super) async fn open(
    mut session: Session,
    options: &Options,
    file: &str,
    pos: u64,
) -> Result<BinlogStream, CdcError> {
    session.run(SETUP).await?;
    let request =
        BinlogStreamRequest::new(options.replica_id).with_filename(file.as_bytes()).with_pos(pos);
    with_timeout(RESPONSE_TIMEOUT, session.connection.into_conn()?.get_binlog_stream(request)).await
}

pub(super) fn stream_ended_error() -> CdcError {
    CdcError::Retriable("the server has ended the replication".to_owned())
}

/// Returns the file's creation time, which is that of its first event.
pub(super) fn creation_time(
    file: &str,
    expected: Option<u64>,
    format: BinlogEventHeader,
) -> Result<u64, CdcError> {
    let created = u64::from(format.timestamp());
    if expected.is_some_and(|expected| expected != created) {
        return Err(CdcError::LogGap(format!(
            "the server's {file} is another file than the one that the offset is in, as after a reset of the binary logs"
        )));
    }
    Ok(created)
}

/// If the binlog will be read, checks that the server has the position. Returns it with the file's
/// creation time.
pub(in crate::mysql) async fn check(
    settings: &Settings,
    options: &Options,
    mut log_position: LogPosition,
) -> Result<LogPosition, CdcError> {
    if let LogPosition::Binlog { file, created, pos, .. } = &mut log_position
        && settings.snapshot != SnapshotMode::InitialOnly
    {
        let mut events = open(Session::open(&settings.server).await?, options, file, *pos).await?;
        let format = loop {
            let next =
                async { Ok::<_, CdcError>(events.next().await.ok_or_else(stream_ended_error)??) };
            let header = with_timeout(RESPONSE_TIMEOUT, next).await?.header();
            if header.event_type_raw() == events::FORMAT {
                break header;
            }
        };
        with_timeout(RESPONSE_TIMEOUT, events.close()).await.ok();
        *created = Some(creation_time(file, *created, format)?);
    }
    Ok(log_position)
}
