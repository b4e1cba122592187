//! A worker process, which rejoins the group until it is killed.

use std::cell::{Cell, RefCell};
use std::pin::pin;
use std::rc::Rc;

use futures_util::future::{select, try_join_all};
use protocol::{ErrorCode, Str};
use streams::simulation::FinishError;
use streams::{MemoryStores, StoreError};

use super::session::Session;
use super::setup::Shared;
use super::{Moment, Stage};
use crate::cluster::{Membership, Writer};

const HEARTBEAT_MS: u64 = 200;
const REJOIN_MS: u64 = 30;

/// The reason a worker drops its tasks.
#[derive(Debug, thiserror::Error)]
pub(super) enum Ended {
    #[error("{}", .0.name())]
    Refused(ErrorCode),
    #[error("another worker has written to a changelog")]
    NotAlone,
    /// A failure that no injected fault explains.
    #[error("{0}")]
    Broken(String),
}

impl From<ErrorCode> for Ended {
    fn from(code: ErrorCode) -> Ended {
        Ended::Refused(code)
    }
}

impl From<StoreError> for Ended {
    fn from(error: StoreError) -> Ended {
        Ended::Broken(error.to_string())
    }
}

impl From<FinishError> for Ended {
    fn from(error: FinishError) -> Ended {
        match error {
            FinishError::Store(error) => error.into(),
            FinishError::NotAlone { .. } => Ended::NotAlone,
        }
    }
}

/// State that survives a restart.
#[derive(Clone)]
pub(super) struct Volume {
    /// The transactional id.
    pub(super) name: Str,
    pub(super) stores: MemoryStores,
    /// A restarted worker keeps its membership, like a static member.
    pub(super) member: RefCell<Membership>,
}

impl Volume {
    pub(super) fn new(name: Str) -> Volume {
        Volume { name, stores: MemoryStores::new(), member: RefCell::new(Membership::NONE) }
    }
}

pub(super) struct Worker {
    pub(super) shared: Rc<Shared>,
    pub(super) volume: Volume,
    /// Whether the worker runs release 0.1.
    pub(super) is_old: bool,
    pub(super) transaction_timeout_ms: i32,
    /// The fault point reached since the last chance to inject a fault.
    pub(super) point: Cell<Option<(Stage, Moment)>>,
}

impl Worker {
    /// Returns only on an invariant violation.
    pub(super) async fn live(self: Rc<Self>) -> String {
        let Shared { brokers, report, .. } = &*self.shared;
        loop {
            let ended = self.take_part().await;
            brokers.say(|| format!("{} gives up its tasks: {ended:?}", self.volume.name));
            match ended {
                Err(Ended::Broken(what)) => return what,
                Err(Ended::NotAlone) => report.borrow_mut().not_alone += 1,
                Err(Ended::Refused(_)) => report.borrow_mut().refusals += 1,
                Ok(()) => {}
            }
            brokers.sleep(REJOIN_MS).await;
        }
    }

    /// Runs one group generation. After a freeze, the worker continues until a heartbeat is
    /// rejected, then commits once more.
    async fn take_part(&self) -> Result<(), Ended> {
        let Shared { brokers, setup, .. } = &*self.shared;
        let (name, timeout_ms) = (self.volume.name.clone(), self.transaction_timeout_ms);
        let writer = match setup.has_transactions() {
            true => Writer::transactional(brokers, name, timeout_ms).await?,
            false => Writer::plain(brokers),
        };
        let mut member = self.volume.member.borrow().clone();
        let joined = brokers.join(&mut member).await?;
        self.volume.member.replace(member.clone());
        let all = setup.task_ids();
        let Ok(share) = brokers.sync(joined, all.len()).await else { return Ok(()) };
        brokers.say(|| format!("{} is {member:?} with the tasks {share:?}", self.volume.name));
        let is_member = Cell::new(true);
        let heartbeats = async {
            while brokers.heartbeat(&member).await.is_ok() {
                brokers.sleep(HEARTBEAT_MS).await;
            }
            is_member.set(false);
            std::future::pending().await
        };
        let work = async {
            let standby = all.iter().filter(|_| !setup.is_mixed && self.shared.one_in(2));
            try_join_all(standby.map(|id| self.follow(*id))).await?;
            let ids = share.iter().map(|task| all[*task]).collect();
            let mut session = Session::open(self, (&member, writer), ids).await?;
            while is_member.get() {
                session.round().await?;
            }
            session.commit().await
        };
        select(pin!(heartbeats), pin!(work)).await.factor_first().0
    }

    /// Runs `work` with fault points before, during and after it.
    pub(super) async fn stage<T, E>(
        &self,
        stage: Stage,
        work: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        self.reach(stage, Moment::Before).await;
        let done = work.await?;
        self.reach(stage, Moment::After).await;
        Ok(done)
    }

    async fn reach(&self, stage: Stage, moment: Moment) {
        self.point.set(Some((stage, moment)));
        self.shared.brokers.sleep(1).await;
    }
}
