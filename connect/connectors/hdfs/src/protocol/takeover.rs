//! [`Takeover`]: a task becomes the owner of a partition.

use super::moves::Moves;
use super::token::{Folders, Last, Owner, Token, epoch_of};
use super::{Answer, Ownership, Request, Steps};
use crate::error::Failure;

/// Retries when the token changes between reading and renaming it.
const MAX_TRIES: u32 = 20;

#[derive(Clone, Debug)]
enum State {
    Reading,
    /// There is no token, so the offset must be derived from file names.
    NeedsScan,
    /// The first token is staged, and only one task succeeds in renaming its directory.
    Preparing(Token),
    Installing(Token),
    Claiming {
        old: Token,
        new: Token,
    },
    ReadingBatch(Token, String),
    Publishing(Token, Moves),
    ReadingLeftovers(Token),
    Removing(Token, Moves),
    Owned(Token),
}

#[derive(Clone, Debug)]
pub(crate) struct Takeover {
    folders: Folders,
    random: u64,
    tries: u32,
    state: State,
}

impl Takeover {
    pub(crate) fn new(folders: Folders, random: u64) -> Takeover {
        Takeover { folders, random, tries: 0, state: State::Reading }
    }

    /// Whether it has no request until [`Takeover::scanned`] is called.
    pub(crate) fn needs_scan(&self) -> bool {
        matches!(self.state, State::NeedsScan)
    }

    /// `last` is the highest offset in the names of the partition's files.
    pub(crate) fn scanned(&mut self, last: Option<i64>) {
        let last = last.map(|offset| Last { offset, fingerprint: None });
        self.state = State::Preparing(Token { owner: self.owner(1), batch: None, last });
    }

    pub(crate) fn ownership(&self) -> Option<Ownership> {
        let State::Owned(token) = &self.state else { return None };
        Some(Ownership::new(self.folders.clone(), token.clone()))
    }

    fn owner(&self, epoch: u64) -> Owner {
        Owner { epoch, random: self.random }
    }

    fn claim(&self, names: &[String]) -> Result<State, Failure> {
        let tokens: Vec<_> = names.iter().map(|name| Token::parse(name)).collect();
        match &tokens[..] {
            [] => Ok(State::NeedsScan),
            [Some(old)] => {
                let owner = self.owner(old.owner.epoch.saturating_add(1));
                Ok(State::Claiming { old: old.clone(), new: Token { owner, ..old.clone() } })
            }
            _ => Err(self.folders.damaged()),
        }
    }

    fn read_again(&mut self) -> Result<State, Failure> {
        self.tries += 1;
        match self.state {
            _ if self.tries < MAX_TRIES => Ok(State::Reading),
            State::Claiming { .. } => Err(Failure::Restart(format!(
                "another task keeps changing {}",
                self.folders.state()
            ))),
            _ => Err(self.folders.damaged()),
        }
    }

    fn leftovers(&self, token: &Token, names: &[String]) -> Moves {
        let mut moves = Moves::default();
        let is_old = |name: &&String| epoch_of(name).is_some_and(|epoch| epoch < token.owner.epoch);
        names.iter().filter(is_old).for_each(|name| moves.remove(self.folders.of(name)));
        moves
    }

    /// Leaves a state whose moves are all done.
    fn pass_finished_moves(&mut self) {
        self.state = match &self.state {
            State::Publishing(token, moves) if moves.request().is_none() => {
                State::ReadingLeftovers(token.clone())
            }
            State::Removing(token, moves) if moves.request().is_none() => {
                State::Owned(token.clone())
            }
            _ => return,
        };
    }
}

impl Steps for Takeover {
    fn request(&self) -> Option<Request> {
        let (folders, aside) = (&self.folders, || self.folders.of(self.owner(0)));
        Some(match &self.state {
            State::Reading => Request::List(folders.state()),
            State::Preparing(token) => Request::MakeFolder(format!("{}/{token}", aside())),
            State::Installing(_) => Request::Rename { from: aside(), to: folders.state() },
            State::Claiming { old, new } => {
                Request::Rename { from: folders.token(old), to: folders.token(new) }
            }
            State::ReadingBatch(_, batch) => Request::ListFiles(folders.of(batch)),
            State::ReadingLeftovers(_) => Request::List(folders.commits.clone()),
            State::Publishing(_, moves) | State::Removing(_, moves) => moves.request()?,
            State::NeedsScan | State::Owned(_) => return None,
        })
    }

    fn answer(&mut self, answer: Answer) -> Result<(), Failure> {
        if let State::Publishing(_, moves) | State::Removing(_, moves) = &mut self.state {
            moves.answer(answer)?;
            self.pass_finished_moves();
            return Ok(());
        }
        self.state = match (self.state.clone(), answer) {
            (State::Reading, Answer::Names(names)) => self.claim(&names)?,
            (State::Preparing(token), _) => State::Installing(token),
            (State::Installing(token) | State::Claiming { new: token, .. }, Answer::Done) => {
                match token.batch.clone() {
                    Some(batch) => State::ReadingBatch(token, batch),
                    None => State::ReadingLeftovers(token),
                }
            }
            (State::ReadingBatch(token, batch), Answer::Names(places)) => {
                let mut moves = Moves::default();
                places.iter().for_each(|place| moves.publish(&self.folders, &batch, place));
                State::Publishing(token, moves)
            }
            (State::ReadingLeftovers(token), Answer::Names(names)) => {
                let moves = self.leftovers(&token, &names);
                State::Removing(token, moves)
            }
            _ => self.read_again()?,
        };
        self.pass_finished_moves();
        Ok(())
    }
}
