//! Opens a binlog file and verifies that it matches the stored offset.

use futures_util::StreamExt;
use mysql_async::binlog::events::BinlogEventHeader;
use mysql_async::{BinlogStream, BinlogStreamRequest};

use crate::error::{ANSWER_TIMEOUT, Failure, within};
use crate::mysql::session::Session;
use crate::mysql::{Options, events};
use crate::position::Place;
use crate::settings::{Settings, SnapshotMode};

/// Enables five-second heartbeats and MariaDB's native transaction start events.
const SETUP: &str = "SET @master_heartbeat_period = 5000000000, @source_heartbeat_period = 5000000000, @mariadb_slave_capability = 4";

pub(super) async fn open(
    mut session: Session,
    options: &Options,
    file: &str,
    pos: u64,
) -> Result<BinlogStream, Failure> {
    session.run(SETUP).await?;
    let request =
        BinlogStreamRequest::new(options.replica_id).with_filename(file.as_bytes()).with_pos(pos);
    within(ANSWER_TIMEOUT, session.connection.into_conn()?.get_binlog_stream(request)).await
}

pub(super) fn ended() -> Failure {
    Failure::Passing("the server has ended the replication".to_owned())
}

/// Returns the file's creation time, which is that of its first event.
pub(super) fn creation(
    file: &str,
    expected: Option<u64>,
    format: BinlogEventHeader,
) -> Result<u64, Failure> {
    let created = u64::from(format.timestamp());
    if expected.is_some_and(|expected| expected != created) {
        return Err(Failure::Gap(format!(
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
    mut place: Place,
) -> Result<Place, Failure> {
    if let Place::Binlog { file, created, pos, .. } = &mut place
        && settings.snapshot != SnapshotMode::InitialOnly
    {
        let mut events = open(Session::open(&settings.server).await?, options, file, *pos).await?;
        let format = loop {
            let next = async { Ok::<_, Failure>(events.next().await.ok_or_else(ended)??) };
            let header = within(ANSWER_TIMEOUT, next).await?.header();
            if header.event_type_raw() == events::FORMAT {
                break header;
            }
        };
        within(ANSWER_TIMEOUT, events.close()).await.ok();
        *created = Some(creation(file, *created, format)?);
    }
    Ok(place)
}
