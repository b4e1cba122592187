//! Authorization latency with sets of 10,000 ACLs.

use std::hint::black_box;
use std::net::Ipv4Addr;
use std::time::Instant;

use anyhow::{Result, ensure};
use security::Principal;
use security::acl::Operation::{All, Read, Write};
use security::acl::ResourceType::{Group, Topic};
use security::acl::{Acl, AclIndex, Authorizer};

pub(super) const COUNT: usize = 10_000;
/// The unprivileged user, and the prefix of its topics.
pub(super) const USER: &str = "bench";
pub(super) const TOPIC_PREFIX: &str = "secure-";
/// Lookups per ACL.
const ROUNDS: usize = 100;

#[derive(Debug, Clone, Copy)]
pub(super) enum Shape {
    Literal,
    Prefixed,
    OneResource,
}

impl Shape {
    pub(super) const ALL: [Self; 3] = [Self::Literal, Self::Prefixed, Self::OneResource];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Literal => "literal: one user, a topic for each ACL",
            Self::Prefixed => "prefixed: one user, a prefix for each ACL",
            Self::OneResource => "all on one topic: a user for each ACL",
        }
    }

    /// Returns ACL `number` and a topic that it grants write access to.
    fn acl(self, number: usize) -> (Acl, String) {
        let allow = |user: &str, name: &str| Acl::allow(&Principal::user(user), Write, Topic, name);
        let team = format!("team-{number}.");
        let topic = format!("{team}orders");
        match self {
            Self::Literal => (allow(USER, &topic), topic),
            Self::Prefixed => (allow(USER, &team).prefixed(), topic),
            Self::OneResource => (allow(&format!("user-{number}"), "orders"), "orders".to_owned()),
        }
    }

    /// Returns the mean seconds per decision. Lookups are shuffled to avoid unrealistic CPU cache
    /// hits.
    pub(super) fn seconds_of_decision(self) -> Result<f64> {
        let mut questions: Vec<_> = (0..COUNT).map(|number| self.acl(number)).collect();
        let index: AclIndex = questions.iter().map(|(acl, _)| acl.clone()).collect();
        fastrand::Rng::with_seed(1).shuffle(&mut questions);
        let authorizer = Authorizer::new([Principal::user(super::SUPER_USER)], false);
        let address = Ipv4Addr::LOCALHOST.into();
        let began = Instant::now();
        for (acl, topic) in questions.iter().cycle().take(ROUNDS * COUNT) {
            let index = black_box(&index);
            let is_allowed = authorizer.allows(index, &acl.principal, address, Write, Topic, topic);
            ensure!(is_allowed, "{} may not write to {topic}", acl.principal);
        }
        Ok(began.elapsed().as_secs_f64() / (ROUNDS * COUNT) as f64)
    }
}

/// Returns the broker's ACLs: two for the workload, and filler of every shape.
pub(super) fn of_broker() -> Vec<Acl> {
    let user = Principal::user(USER);
    let needed = [
        Acl::allow(&user, All, Topic, TOPIC_PREFIX).prefixed(),
        // As `ConsumerPerformance` names its groups.
        Acl::allow(&user, Read, Group, "perf-consumer-").prefixed(),
    ];
    let others = Shape::ALL.iter().cycle().enumerate().map(|(number, shape)| shape.acl(number).0);
    needed.into_iter().chain(others).take(COUNT).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acls_in_a_set_are_unique() {
        assert_eq!(of_broker().into_iter().collect::<AclIndex>().len(), COUNT);
        for shape in Shape::ALL {
            let index: AclIndex = (0..COUNT).map(|number| shape.acl(number).0).collect();
            assert_eq!(index.len(), COUNT, "{shape:?}");
        }
    }
}
