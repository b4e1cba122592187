//! Response handling of a lane.

use std::time::Instant;

use super::Lane;
use crate::bulk::answer::{Operation, Outcome};
use crate::bulk::batch::Batch;
use crate::bulk::retry;
use crate::bulk::trouble::Trouble;
use crate::bulk::unwritten::Unwritten;
use crate::rejected::Kind;

/// After a 413, each successful request raises the size limit by 1/GROWTH.
const GROWTH: usize = 64;

impl Lane {
    pub(in crate::bulk) fn answered(
        &mut self,
        outcome: Outcome,
        now: Instant,
        unwritten: &mut Unwritten,
    ) {
        let Some(mut batch) = self.sent.take() else { return };
        let records = batch.items.len();
        match outcome {
            Outcome::Items(answers) => {
                let larger = self.request_bytes + self.request_bytes.div_ceil(GROWTH);
                self.request_bytes = larger.min(self.limits.request_bytes);
                let again = retry::sort_out(batch, answers, unwritten);
                if again.as_ref().is_none_or(|(batch, _)| batch.items.len() < records) {
                    self.trouble = None;
                }
                if let Some((batch, why)) = again {
                    self.full.push_front(batch);
                    self.failed(why, now);
                }
            }
            Outcome::Failed(why) => self.try_next_server(batch, why, now),
            Outcome::Invalid(why)
                if batch.items.iter().all(|item| item.operation != Operation::Update) =>
            {
                self.try_next_server(batch, why, now);
            }
            Outcome::Overloaded(why) => {
                self.put_back_halves(batch);
                self.failed(why, now);
            }
            Outcome::TooLarge(why) | Outcome::Invalid(why) if records == 1 => {
                if let Some(origin) = batch.items.pop().and_then(|item| item.origin) {
                    unwritten.reject(origin, Kind::Malformed, why);
                }
            }
            Outcome::TooLarge(_) => {
                self.request_bytes = self.request_bytes.min(batch.body.len() / 2);
                self.put_back_halves(batch);
            }
            Outcome::Invalid(_) => self.put_back_halves(batch),
        }
        self.end_trouble_if_empty();
    }

    fn try_next_server(&mut self, batch: Batch, why: String, now: Instant) {
        self.put_back(batch.filter(Some));
        self.server = self.server.wrapping_add(1);
        self.failed(why, now);
    }

    fn put_back(&mut self, batch: Option<Batch>) {
        batch.into_iter().for_each(|batch| self.full.push_front(batch));
    }

    fn put_back_halves(&mut self, mut batch: Batch) {
        self.put_back(batch.split_off_half().filter(Some));
        self.put_back(batch.filter(Some));
    }

    fn failed(&mut self, why: String, now: Instant) {
        self.trouble = Some(Trouble::after(self.trouble.take(), why, now, self.limits.backoff));
    }
}
