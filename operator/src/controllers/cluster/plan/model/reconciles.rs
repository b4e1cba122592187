//! Simulated reconciles and concurrent events.
//!
//! Simulates `kubectl rollout restart` of all StatefulSets right after the operator has read them.

use crds::Scaling;
use k8s_openapi::jiff::Timestamp;

use super::super::{Answers, Situation, Step, next, outcome, spared};
use super::actions::START;
use super::{Kill, World};

/// Maximum number of reconciles for any change to converge.
const MAX_PASSES: usize = 400;

impl World {
    /// A broker that has been removed works until its pod ends: it registers again, and may get new
    /// partitions.
    fn run_on(&mut self) {
        self.registered.extend(self.ending.keys());
        let broker = self.ending.keys().copied().find(|id| !self.is_controller(*id));
        if let Some(id) = broker.filter(|_| self.makes_topic) {
            self.makes_topic = false;
            self.made_topics += 1;
            self.sole.insert(id);
            *self.load.entry(id).or_default() += 1;
        }
    }

    /// Runs one reconcile and one tick of the environment. Returns whether the cluster has settled.
    pub(crate) fn pass(&mut self, kill: Option<Kill>) -> bool {
        let is_done = self.reconcile(kill);
        self.run_on();
        self.ending.retain(|_, passes| {
            *passes -= 1;
            *passes > 0
        });
        for (id, pod) in &mut self.pods {
            pod.starting = pod.starting.saturating_sub(1);
            if pod.starting == 0 && !pod.crashing && !pod.recovering && pod.holds {
                self.registered.insert(*id);
                let left = self.behind.entry(*id).or_default();
                *left = left.saturating_sub(1);
            }
        }
        self.collect_claims();
        is_done
    }

    fn reconcile(&mut self, kill: Option<Kill>) -> bool {
        self.owners = self.assign().1;
        let situation = self.situation();
        self.restart_sets();
        self.end_turns(&situation);
        self.make_claims();
        let mut answers = Answers::default();
        let gives_up = self.pods.len() == 1 && self.scaling.replacing.is_some();
        self.founded |= !self.silent && !gives_up && self.registered.contains(&self.leader);
        let (action, said, result) = loop {
            match next(&situation, &answers) {
                Step::Ask(question) => {
                    let answer = self.answer(&question);
                    answers.learn(question, answer);
                }
                Step::Do(_, _) if kill == Some(Kill::Before) => return false,
                Step::Do(action, said) => {
                    let result = self.perform(&action, kill == Some(Kill::Within));
                    match spared(&action, &result) {
                        Some(failure) => answers.learn_spared(&action, failure),
                        None => break (action, said, result),
                    }
                }
                Step::Wait(verdict) => {
                    self.verdict = Some(verdict);
                    return false;
                }
                Step::Settled => {
                    assert!(self.volumes.values().all(|claim| !claim.deleted), "ready too early");
                    self.write(&situation, Scaling::default());
                    (self.verdict, self.shortcomings) = (None, answers.shortcomings());
                    return true;
                }
            }
        };
        if kill.is_some() {
            return false;
        }
        let (scaling, verdict) = outcome(&situation, &action, said, &result, Timestamp::UNIX_EPOCH);
        self.check_filled(&scaling);
        self.write(&situation, scaling);
        self.verdict = Some(verdict);
        false
    }

    /// Checks that a replacement ends only after the broker has caught up.
    fn check_filled(&self, next: &Scaling) {
        let over = self.scaling.replacing.as_ref().filter(|_| next.replacing.is_none());
        let Some(id) = over.map(|replacing| replacing.id).filter(|id| self.wanted().contains(id))
        else {
            return;
        };
        let is_new = over.map(|replacing| &replacing.claim_uid)
            != Some(&format!("{id}-{}", self.volumes[&id].generation));
        let is_filled = self.behind.get(&id).is_none_or(|left| *left == 0);
        assert!(!is_new || is_filled, "the volume of {id} is not filled");
    }

    fn write(&mut self, situation: &Situation, scaling: Scaling) {
        self.scaling = scaling;
        let there = situation.brokers.iter().map(|b| b.id);
        self.known = situation.wanted.iter().copied().chain(there).collect();
    }

    /// Reconciles until settled and returns the number of passes.
    pub(crate) fn run_passes(&mut self) -> usize {
        self.run_passes_with(|_| None)
    }

    pub(crate) fn run_passes_with(&mut self, mut kill: impl FnMut(usize) -> Option<Kill>) -> usize {
        for pass in 0..MAX_PASSES {
            if self.pass(kill(pass)) {
                return pass + 1;
            }
        }
        panic!("it never ends: {:?} {:?}", self.verdict, self);
    }

    /// Kubernetes replaces only the pods under `RollingUpdate`. The others wait for their turn.
    pub(super) fn restart_sets(&mut self) {
        if !std::mem::take(&mut self.restarts_sets) {
            return;
        }
        let was_down = self.down().len();
        for pod in self.pods.values_mut() {
            pod.outdated = true;
            if pod.in_turn {
                pod.starting = START;
            }
        }
        assert!(self.down().len() <= self.together.max(was_down), "{:?} stop", self.down());
    }

    /// The operator switches ready brokers back to `OnDelete`.
    pub(super) fn end_turns(&mut self, situation: &Situation) {
        for seen in situation.brokers.iter().filter(|broker| broker.is_ready()) {
            let Some(pod) = self.pods.get_mut(&seen.id) else { continue };
            pod.in_turn = false;
        }
        // Kubernetes records a completed rollout only under `RollingUpdate`.
        for pod in self.pods.values_mut().filter(|pod| pod.in_turn) {
            pod.outdated = false;
        }
    }
}
