//! Standby status updates.

use bytes::BufMut;
use postgres_protocol::message::frontend::CopyData;

use super::Stream;
use crate::envelope::now_us;
use crate::error::Failure;
use crate::output::Output;
use crate::position::Place;
use crate::postgres::{self, EPOCH_US};

impl Stream<'_> {
    /// Confirms the committed LSN. Also serves as a keepalive for a paused or slow task.
    pub(super) async fn confirm(
        &mut self,
        output: &Output,
        asks_for_answer: bool,
    ) -> Result<(), Failure> {
        if let Some(Place::Lsn(lsn)) = output.shared().committed().map(|position| position.place)
            && lsn <= postgres::lsn(output)
        {
            self.confirmed = self.confirmed.max(lsn);
        }
        self.send_status(self.confirmed, asks_for_answer).await
    }

    pub(super) async fn send_status(
        &mut self,
        confirmed: u64,
        asks_for_answer: bool,
    ) -> Result<(), Failure> {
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
