//! Verifies the states of nodes on which an election or the removal of a voter relies.
//!
//! One survey cannot tell a lost broker from one that is restarting, and a confirmation can take
//! minutes. After the confirmation, the states must therefore hold for [`OBSERVATION_PERIOD`], and
//! also during the elections.

use std::collections::BTreeSet;
use std::future::pending;
use std::time::Duration;

use anyhow::{bail, ensure};
use client::{Admin, RaftVoter};
use tokio::time::{Instant, sleep};

use super::survey::{POLL_INTERVAL, Survey, is_online};

const OBSERVATION_PERIOD: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Preconditions {
    /// The brokers whose replicas take part in an election.
    pub(super) ready_brokers: BTreeSet<i32>,
    /// The brokers whose records an election may discard.
    pub(super) offline_brokers: BTreeSet<i32>,
    /// The directories that lose their votes. Their nodes run on new disks, so an open port proves nothing.
    pub(super) offline_voters: Vec<RaftVoter>,
}

impl Preconditions {
    /// Fails unless the preconditions hold. Observes offline nodes for the whole period.
    pub(super) async fn verify(&self, admin: &Admin) -> anyhow::Result<()> {
        if self.is_empty() {
            return Ok(());
        }
        let mut period = Duration::ZERO;
        if !self.offline_brokers.is_empty() || !self.offline_voters.is_empty() {
            period = OBSERVATION_PERIOD;
            tracing::warn!(
                "checking for {} s that the offline nodes stay offline",
                period.as_secs()
            );
        }
        self.observe(period, || Survey::read(admin, &self.offline_brokers)).await
    }

    /// Fails when a precondition stops holding, and never returns otherwise.
    pub(super) async fn watch(&self, admin: &Admin) -> anyhow::Result<()> {
        if self.is_empty() {
            return pending().await;
        }
        self.observe(Duration::MAX, || Survey::read(admin, &self.offline_brokers)).await
    }

    fn is_empty(&self) -> bool {
        self.ready_brokers.is_empty()
            && self.offline_brokers.is_empty()
            && self.offline_voters.is_empty()
    }

    async fn observe<F: Future<Output = anyhow::Result<Survey>>>(
        &self,
        period: Duration,
        mut read: impl FnMut() -> F,
    ) -> anyhow::Result<()> {
        self.check(&read().await?)?;
        let start = Instant::now();
        while start.elapsed() < period {
            sleep(POLL_INTERVAL).await;
            self.check(&read().await?)?;
        }
        Ok(())
    }

    fn check(&self, survey: &Survey) -> anyhow::Result<()> {
        for &id in &self.offline_brokers {
            ensure!(
                survey.is_offline(id),
                "broker {id} is starting or running, and an election could discard its records; \
                 repeat this command when it is ready"
            );
        }
        for &id in &self.ready_brokers {
            ensure!(
                survey.is_ready(id),
                "broker {id} is no longer ready, and an election could discard its records; \
                 repeat this command"
            );
        }
        let quorum = &survey.quorum;
        for replica in quorum.current_voters.iter().chain(&quorum.observers) {
            let voter = RaftVoter::from(replica.clone());
            if is_online(quorum, replica) && self.offline_voters.contains(&voter) {
                bail!("voter {} is running on its old disk again; repeat this command", voter.id);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use protocol::messages::describe_quorum_response::{PartitionData, ReplicaState};

    use super::*;
    use crate::commands::repair::survey::BrokerState;

    fn survey_of(state: BrokerState) -> Survey {
        Survey { quorum: PartitionData::default(), brokers: [(2, state)].into() }
    }

    #[tokio::test]
    async fn fails_if_an_offline_broker_starts_during_the_observation() {
        let preconditions = Preconditions { offline_brokers: [2].into(), ..Default::default() };
        let offline = || ready(Ok(survey_of(BrokerState::Offline)));
        preconditions.observe(Duration::ZERO, offline).await.unwrap();

        let mut states = vec![BrokerState::Offline, BrokerState::NotReady];
        let starting = || ready(Ok(survey_of(states.remove(0))));
        let error = preconditions.observe(Duration::MAX, starting).await.unwrap_err();
        assert!(error.to_string().contains("broker 2 is starting"), "{error}");
    }

    #[test]
    fn fails_if_a_ready_broker_has_stopped() {
        let preconditions = Preconditions { ready_brokers: [2].into(), ..Default::default() };
        assert!(preconditions.check(&survey_of(BrokerState::Checked(Vec::new()))).is_ok());
        assert!(preconditions.check(&survey_of(BrokerState::Offline)).is_err());
    }

    #[test]
    fn fails_if_a_replaced_voter_fetches_again() {
        for (last_fetch_timestamp, is_met) in [(-1, true), (1_000, false)] {
            let voter = ReplicaState { replica_id: 2, last_fetch_timestamp, ..Default::default() };
            let offline_voters = vec![voter.clone().into()];
            let preconditions = Preconditions { offline_voters, ..Default::default() };
            let mut survey = survey_of(BrokerState::Offline);
            survey.quorum.current_voters.push(voter);
            assert_eq!(preconditions.check(&survey).is_ok(), is_met);
        }
    }
}
