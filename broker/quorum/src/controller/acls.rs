use protocol::ErrorCode;
use security::acl::{Acl, AclFilter, CLUSTER, ResourceType};
use thiserror::Error;

use super::{Command, Controller, Decision, Entropy};
use crate::image::AclsImage;

/// The most ACLs that one request may create or delete (Kafka's limit).
const MAX_PER_REQUEST: usize = 10_000;
/// The most ACLs that the cluster may have: bounds the image, snapshots and DescribeAcls answers.
const MAX_ACLS: usize = 100_000;
/// The most bytes that an ACL may take in the metadata. Its resource name, principal and host take all but about 150 of them.
const MAX_ACL_BYTES: usize = 2_048;
/// The most bytes of ACLs that one request may create or delete: they are one frame of the log.
const MAX_REQUEST_BYTES: usize = 6 << 20;
/// The most ACLs that the filters of one request may be compared with: the controller does nothing else meanwhile.
const MAX_COMPARISONS: usize = 20_000_000;

/// Creates ACLs (CreateAcls). One that exists is no error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CreateAcls(pub Vec<Acl>);

/// Deletes the ACLs that filters select (DeleteAcls), all or none. The answer has those of each filter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeleteAcls(pub Vec<AclFilter>);

/// Why ACLs are not created or deleted.
#[derive(Debug, Error, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum AclError {
    /// The cluster under another name.
    #[error("the cluster resource has the name {CLUSTER}")]
    ClusterName,
    /// An empty name.
    #[error("the resource name is empty")]
    EmptyName,
    /// The texts of the ACL are too long.
    #[error(
        "an ACL may take at most {MAX_ACL_BYTES} bytes: resource name, principal or host is too long"
    )]
    TooLong,
    /// The cluster has as many ACLs as it may have.
    #[error("the cluster has {MAX_ACLS} ACLs, which is the limit: replace some by prefixed ones")]
    Full,
    /// The request creates too many.
    #[error(
        "one request may create at most {MAX_PER_REQUEST} ACLs, or {MAX_REQUEST_BYTES} bytes of them"
    )]
    TooManyCreations,
    /// The request deletes too many.
    #[error(
        "the filters of one request may select at most {MAX_PER_REQUEST} ACLs, or {MAX_REQUEST_BYTES} bytes of them"
    )]
    TooManyDeletions,
    /// The request would keep the controller busy for too long.
    #[error("the request has too many filters for so many ACLs: send fewer at a time")]
    TooManyFilters,
}

impl AclError {
    /// Kafka's code for it.
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::Full | Self::TooManyCreations => ErrorCode::POLICY_VIOLATION,
            _ => ErrorCode::INVALID_REQUEST,
        }
    }
}

impl Command for CreateAcls {
    type Answer = Vec<Result<(), AclError>>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let mut index = controller.image.acls().index().clone();
        let (mut records, mut answer) = (Vec::new(), Vec::new());
        let mut bytes = 0;
        for acl in &self.0 {
            let mut result = check(acl);
            if result.is_ok() && index.insert(acl) {
                if index.len() > MAX_ACLS {
                    index.remove(acl);
                    result = Err(AclError::Full);
                } else {
                    bytes += AclsImage::key(acl).len();
                    records.push(AclsImage::creation(acl));
                }
            }
            if records.len() > MAX_PER_REQUEST || bytes > MAX_REQUEST_BYTES {
                return Decision::refusal(vec![Err(AclError::TooManyCreations); self.0.len()]);
            }
            answer.push(result);
        }
        Decision { records, answer }
    }
}

fn check(acl: &Acl) -> Result<(), AclError> {
    if acl.resource_type == ResourceType::Cluster && acl.resource_name != CLUSTER {
        return Err(AclError::ClusterName);
    }
    if acl.resource_name.is_empty() {
        return Err(AclError::EmptyName);
    }
    if AclsImage::key(acl).len() > MAX_ACL_BYTES { Err(AclError::TooLong) } else { Ok(()) }
}

impl Command for DeleteAcls {
    type Answer = Result<Vec<Vec<Acl>>, AclError>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let index = controller.image.acls().index();
        let searches = self.0.iter().filter(|filter| filter.as_acl().is_none()).count();
        if searches.saturating_mul(index.len()) > MAX_COMPARISONS {
            return Decision::refusal(Err(AclError::TooManyFilters));
        }
        let all: Vec<&Acl> = if searches > 0 { index.iter().collect() } else { Vec::new() };
        let (mut left, mut selected, mut bytes) = (index.clone(), 0, 0);
        let (mut records, mut answer) = (Vec::new(), Vec::new());
        for filter in &self.0 {
            let acls: Vec<Acl> = match filter.as_acl() {
                Some(acl) => index.contains(&acl).then_some(acl).into_iter().collect(),
                None => all.iter().copied().filter(|acl| filter.matches(acl)).cloned().collect(),
            };
            selected += acls.len();
            bytes += acls
                .iter()
                .take(MAX_PER_REQUEST)
                .map(|acl| AclsImage::key(acl).len())
                .sum::<usize>();
            if selected > MAX_PER_REQUEST || bytes > MAX_REQUEST_BYTES {
                return Decision::refusal(Err(AclError::TooManyDeletions));
            }
            records.extend(acls.iter().filter(|acl| left.remove(acl)).map(AclsImage::deletion));
            answer.push(acls);
        }
        Decision { records, answer: Ok(answer) }
    }
}
