//! CA renewal and replacement. No I/O.
//!
//! A replacement first trusts both CAs ([`Phase::Trusting`]), then reissues all certificates
//! ([`Phase::Issuing`]), and finally drops the old CA. Each phase ends one overlap period after it
//! is verified. Each step is a single Secret write, so the operator may crash at any point.

use k8s_openapi::jiff::{SignedDuration, Timestamp};

use super::{Authority, IssueError, Phase, Signer};

/// The Cluster's CA settings and requests.
#[derive(Clone, Debug, Default)]
pub(crate) struct Requests {
    pub(crate) cluster: String,
    /// The authority in the Secret that the spec names.
    pub(crate) provided: Option<Signer>,
    /// The values of the annotations.
    pub(crate) renew: Option<String>,
    pub(crate) replace: Option<String>,
    /// Time for applications to reload their Secrets in each phase.
    pub(crate) overlap: SignedDuration,
}

/// The verification result of the current phase.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// All brokers and Secrets have reached the phase.
    Verified,
    /// Describes a broker or Secret that has not.
    Waiting(String),
}

impl Authority {
    /// The first authority of a cluster.
    pub(crate) fn first(requests: &Requests, now: Timestamp) -> Result<Self, IssueError> {
        Ok(Self {
            renewed_for: requests.renew.clone(),
            replaced_for: requests.replace.clone(),
            is_provided: requests.provided.is_some(),
            ..Self::of(desired_signer(requests, now)?)
        })
    }

    /// Advances the CA by at most one step.
    pub(crate) fn next(
        &self,
        requests: &Requests,
        progress: &Progress,
        now: Timestamp,
    ) -> Result<Self, IssueError> {
        let (signer, phase) = match &self.phase {
            Phase::Stable => return self.begin(requests, now),
            // The pending CA has signed nothing, so it can be discarded if the spec changed.
            Phase::Trusting(next)
                if requests.provided.as_ref() != self.is_next_provided.then_some(next) =>
            {
                return Ok(self.clone().with_phase(self.signer.clone(), Phase::Stable));
            }
            Phase::Trusting(next) => {
                (next.clone(), Phase::Issuing(self.signer.certificate_pem().to_owned()))
            }
            Phase::Issuing(_) => (self.signer.clone(), Phase::Stable),
        };
        // An expired CA is unusable, so there is no reason to wait.
        let has_expired = self.signer.info().not_after <= now;
        let is_verified = *progress == Progress::Verified;
        let is_over = self.overlap_end(requests).is_some_and(|end| end <= now);
        if has_expired || (is_verified && is_over) {
            let is_provided =
                if phase == Phase::Stable { self.is_provided } else { self.is_next_provided };
            return Ok(Self { is_provided, ..self.clone().with_phase(signer, phase) });
        }
        // A broker restart does not reset the overlap.
        Ok(Self { verified_at: self.verified_at.or(is_verified.then_some(now)), ..self.clone() })
    }

    /// Returns when the verified phase ends.
    pub(crate) fn overlap_end(&self, requests: &Requests) -> Option<Timestamp> {
        self.verified_at?.saturating_add(requests.overlap).ok()
    }

    /// Renews the CA or starts a replacement, if needed.
    fn begin(&self, requests: &Requests, now: Timestamp) -> Result<Self, IssueError> {
        let is_new = |requested: &Option<String>, done| requested.is_some() && requested != done;
        let handled = Self {
            renewed_for: requests.renew.clone().or_else(|| self.renewed_for.clone()),
            replaced_for: requests.replace.clone().or_else(|| self.replaced_for.clone()),
            ..self.clone()
        };
        let is_provided = requests.provided.is_some();
        let is_replaced = match &requests.provided {
            Some(provided) => !provided.is_same_authority(&self.signer),
            None => self.is_provided || is_new(&requests.replace, &self.replaced_for),
        };
        if is_replaced {
            let next = desired_signer(requests, now)?;
            let trusting = handled.with_phase(self.signer.clone(), Phase::Trusting(next));
            return Ok(Self { is_next_provided: is_provided, ..trusting });
        }
        let is_renewed =
            self.signer.info().is_due(now) || is_new(&requests.renew, &self.renewed_for);
        let signer = match &requests.provided {
            Some(provided) => provided.clone(),
            None if is_renewed => self.signer.renewed(now)?,
            None => self.signer.clone(),
        };
        Ok(Self { is_provided, ..handled.with_phase(signer, Phase::Stable) })
    }
}

fn desired_signer(requests: &Requests, now: Timestamp) -> Result<Signer, IssueError> {
    requests.provided.clone().map_or_else(|| Signer::generate(&requests.cluster, now), Ok)
}
