//! Producer ids, which come from outside a [`Coordinator`].

use protocol::{ErrorCode, Str};

use super::{Answer, Coordinator, End, Output};
use crate::Now;
use crate::transaction::Initialize;

/// What goes on when there is a producer id.
#[derive(Debug)]
pub(super) enum Asked<W> {
    Initialize(Str, Initialize, W),
    End(Str, End, W),
    /// A transaction is open for too long.
    Abort(Str),
}

impl<W> Asked<W> {
    /// There is none.
    pub(super) fn refuse(self, error: ErrorCode) -> Option<Output<W>> {
        match self {
            Self::Initialize(.., who) => Some(Output::Answer(who, Answer::Initialized(Err(error)))),
            Self::End(.., who) => Some(Output::Answer(who, Answer::Ended(Err(error)))),
            Self::Abort(_) => None,
        }
    }
}

impl<W> Coordinator<W> {
    pub(super) fn ask(&mut self, asked: Asked<W>, out: &mut Vec<Output<W>>) {
        let number = self.next_number();
        self.asked.insert(number, asked);
        out.push(Output::NewProducerId(number));
    }

    /// The producer id that was asked for by this number, or why there is none. What needed it is decided anew: it may be unneeded.
    pub fn producer_id(
        &mut self,
        number: u64,
        producer_id: Result<i64, ErrorCode>,
        now: Now,
    ) -> Vec<Output<W>> {
        let mut out = Vec::new();
        let Some(asked) = self.asked.remove(&number) else { return out };
        match (producer_id, asked) {
            (Ok(new), Asked::Initialize(id, ask, who)) => {
                self.initialize(&id, ask, Some(new), who, now, &mut out);
            }
            (Ok(new), Asked::End(id, end, who)) => {
                self.end_with(&id, end, Some(new), who, now, &mut out);
            }
            (Ok(new), Asked::Abort(id)) => self.abort_late(&id, Some(new), now, &mut out),
            (Err(error), asked) => out.extend(asked.refuse(error)),
        }
        out
    }
}
