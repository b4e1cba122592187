//! Streams from the slot and confirms committed offsets to the server.

mod transactions;

use std::time::Duration;

use bytes::BufMut;
use postgres_protocol::escape::escape_identifier;
use postgres_protocol::message::frontend::CopyData;
use tokio::time::{Instant, sleep_until};

use self::transactions::Transactions;
use super::filtered::Published;
use super::wire::Connection;
use super::{EPOCH_US, Options, pgoutput, slot};
use crate::cursor::Cursor;
use crate::envelope::now_us;
use crate::error::{ANSWER_TIMEOUT, Failure, WORK_TIMEOUT, no_answer};
use crate::output::Output;
use crate::position::Place;
use crate::postgres;
use crate::settings::Settings;

/// Idle time after which the server is pinged.
const PING: Duration = Duration::from_secs(10);

/// The server writes rows individually. After a read smaller than this, wait for [`LINGER`] to
/// batch them.
const SMALL_READ: usize = 32 << 10;
const LINGER: Duration = Duration::from_millis(2);

struct Stream<'a> {
    replication: Connection,
    transactions: Transactions<'a>,
    /// Last LSN reported by the server.
    received: u64,
    confirmed: u64,
    advances_slot: bool,
}

/// Streams changes. Returns `Ok` when a table must be added to the publication.
pub(super) async fn read(
    settings: &Settings,
    options: &Options,
    mut session: Connection,
    mut replication: Connection,
    published: Option<Published>,
    output: &mut Output,
) -> Result<(), Failure> {
    let longest_silence = longest_silence(&mut session).await?;
    let (start, publication) =
        (super::lsn(output), escape_identifier(&options.publication).replace('\'', "''"));
    let (name, from) = (&options.slot, slot::write_lsn(start));
    replication.run(&format!("START_REPLICATION SLOT \"{name}\" LOGICAL {from} (proto_version '1', publication_names '{publication}')")).await?;
    // Check again now that this connection holds the slot.
    let confirmed = slot::check(options, &mut session, start).await?;
    output.shared().set_note(None);
    let transactions = Transactions::new(settings, options, session, published);
    Stream {
        replication,
        transactions,
        received: 0,
        confirmed,
        advances_slot: options.advances_slot,
    }
    .run(longest_silence, output)
    .await
}

/// Returns the idle timeout. While skipping a large transaction, the server responds only as its
/// timeout requires.
async fn longest_silence(session: &mut Connection) -> Result<Duration, Failure> {
    let ms =
        session.value("SELECT setting FROM pg_settings WHERE name = 'wal_sender_timeout'").await?;
    Ok(ms
        .parse()
        .ok()
        .filter(|ms| *ms > 0)
        .map_or(WORK_TIMEOUT, |ms| ANSWER_TIMEOUT.max(Duration::from_millis(ms))))
}

impl Stream<'_> {
    async fn run(mut self, longest_silence: Duration, output: &mut Output) -> Result<(), Failure> {
        let (mut ticks, mut last_read, mut lingers) = (output.ticks(), Instant::now(), false);
        let shared = output.shared();
        loop {
            output.advance_snapshots(|_| false)?;
            while !output.is_full()
                && let Some((tag, body)) = self.replication.buffered()?
            {
                self.take(tag, body, output).await?;
            }
            // Repeated because a batch can fill before or after the watermark arrives.
            output.advance_snapshots(|_| false)?;
            let (is_full, replication) = (output.is_full(), &mut self.replication);
            let reading = async move {
                if lingers {
                    sleep_until(last_read + LINGER).await;
                }
                replication.fill().await
            };
            tokio::select! {
                biased;
                _ = ticks.tick() => {
                    if is_full {
                        last_read = Instant::now();
                    } else if last_read.elapsed() > longest_silence {
                        return Err(no_answer(longest_silence));
                    }
                    output.heartbeat_if_due(Instant::now().into_std())?;
                    self.confirm(output, last_read.elapsed() > PING).await?;
                    if self.transactions.has_table_to_publish().await? {
                        return Ok(());
                    }
                }
                length = reading, if !is_full => (last_read, lingers) = (Instant::now(), length? < SMALL_READ),
                () = output.hand_over(), if output.has_records() => {}
                () = shared.wake.notified() => {}
            }
        }
    }

    async fn take(
        &mut self,
        tag: u8,
        mut body: Cursor,
        output: &mut Output,
    ) -> Result<(), Failure> {
        let malformed = || Failure::malformed("a change");
        match tag {
            b'd' => {}
            b'c' | b'C' => {
                return Err(Failure::Passing("the server has ended the replication".to_owned()));
            }
            _ => return Ok(()),
        }
        let (kind, lsn, length) =
            (body.byte(), body.read_u64().ok_or_else(malformed)?, body.0.len());
        self.received = self.received.max(lsn);
        if kind == Some(b'w') {
            let message =
                body.skip(16).and_then(|()| pgoutput::parse(body)).ok_or_else(malformed)?;
            self.transactions.take(message, lsn, output).await?;
        } else {
            self.transactions.all_sent_before(lsn, output);
            if body.0.last() == Some(&1) {
                // At shutdown the server waits until all sent data is confirmed, or just received
                // if the reply confirms nothing.
                self.send_status(0, false).await?;
            }
        }
        output.count_bytes(length);
        Ok(())
    }

    /// Confirms the committed LSN. Also serves as a keepalive for a paused or slow task.
    async fn confirm(&mut self, output: &Output, asks_for_answer: bool) -> Result<(), Failure> {
        if let Some(Place::Lsn(lsn)) = output.shared().committed().map(|position| position.place)
            && self.advances_slot
            && lsn <= postgres::lsn(output)
        {
            self.confirmed = self.confirmed.max(lsn);
        }
        self.send_status(self.confirmed, asks_for_answer).await
    }

    async fn send_status(&mut self, confirmed: u64, asks_for_answer: bool) -> Result<(), Failure> {
        let mut status = vec![b'r'];
        for number in
            [self.received.max(confirmed), confirmed, confirmed, (now_us() - EPOCH_US) as u64]
        {
            status.put_u64(number);
        }
        status.push(asks_for_answer.into());
        self.replication.send(|out| CopyData::new(&status[..]).map(|data| data.write(out))).await
    }
}
