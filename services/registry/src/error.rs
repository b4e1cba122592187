//! Request errors, with Confluent-compatible codes.

/// An error response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ApiError {
    #[error("Subject '{0}' not found.")]
    NoSubject(String),
    #[error("Version {0} not found.")]
    NoVersion(String),
    #[error("Schema {0} not found")]
    NoId(String),
    #[error("Schema not found")]
    NoSchema,
    #[error("Subject '{0}' was soft deleted. Set permanent=true to delete permanently")]
    SubjectSoftDeleted(String),
    #[error("Subject '{0}' must be deleted without permanent=true first")]
    SubjectNotSoftDeleted(String),
    #[error("Subject '{0}' Version {1} was soft deleted. Set permanent=true to delete permanently")]
    VersionSoftDeleted(String, i32),
    #[error("Subject '{0}' Version {1} must be deleted without permanent=true first")]
    VersionNotSoftDeleted(String, i32),
    #[error("Subject '{0}' does not have subject-level compatibility configured")]
    NoConfig(String),
    #[error("Subject '{0}' does not have subject-level mode configured")]
    NoMode(String),
    #[error(
        "Schema being registered is incompatible with an earlier schema for subject \"{subject}\", details: [{}]",
        .details.join("; ")
    )]
    Incompatible { subject: String, details: Vec<String> },
    #[error("Invalid schema: {0}")]
    InvalidSchema(String),
    #[error("'{0}' is not a version: use a number from 1 to 2147483647, or \"latest\"")]
    InvalidVersion(String),
    #[error(
        "Invalid compatibility level '{0}': use NONE, BACKWARD, FORWARD, FULL, BACKWARD_TRANSITIVE, FORWARD_TRANSITIVE or \
         FULL_TRANSITIVE"
    )]
    InvalidLevel(String),
    #[error("Invalid mode '{0}': use READWRITE, READONLY, READONLY_OVERRIDE or IMPORT")]
    InvalidMode(String),
    #[error("{0}")]
    NotPermitted(String),
    #[error(
        "Subject '{subject}' Version {version} is referenced by the schemas with the ids {ids:?}: delete those first"
    )]
    Referenced { subject: String, version: i32, ids: Vec<i32> },
    #[error("Invalid subject: {0}")]
    InvalidSubject(String),
    #[error("{0} is not supported by this registry")]
    Unsupported(String),
    #[error("{0}")]
    Store(String),
    #[error("{0}")]
    Timeout(String),
    #[error("failed to forward the request to the leader: {0}")]
    Forward(String),
    /// Nothing was written, so the request can be retried on the leader.
    #[error("the registry has no leader now ({0}); try again")]
    NoLeader(String),
    #[error(transparent)]
    Denied(#[from] http_login::Denied),
    /// An HTTP-level error whose code equals its status.
    #[error("{1}")]
    Http(u16, String),
}

impl ApiError {
    pub(crate) fn code(&self) -> u16 {
        match self {
            Self::NoSubject(_) => 40401,
            Self::NoVersion(_) => 40402,
            Self::NoId(_) | Self::NoSchema => 40403,
            Self::SubjectSoftDeleted(_) => 40404,
            Self::SubjectNotSoftDeleted(_) => 40405,
            Self::VersionSoftDeleted(..) => 40406,
            Self::VersionNotSoftDeleted(..) => 40407,
            Self::NoConfig(_) => 40408,
            Self::NoMode(_) => 40409,
            Self::Incompatible { .. } => 409,
            Self::InvalidSchema(_) => 42201,
            Self::InvalidVersion(_) => 42202,
            Self::InvalidLevel(_) => 42203,
            Self::InvalidMode(_) => 42204,
            Self::NotPermitted(_) | Self::Unsupported(_) => 42205,
            Self::Referenced { .. } => 42206,
            Self::InvalidSubject(_) => 42208,
            Self::Store(_) => 50001,
            Self::Timeout(_) => 50002,
            Self::Forward(_) => 50003,
            Self::NoLeader(_) => 50004,
            Self::Denied(denied) => denied.status().as_u16(),
            Self::Http(status, _) => *status,
        }
    }

    /// The HTTP status: the first three digits of the code.
    pub(crate) fn status(&self) -> u16 {
        match self.code() {
            status @ ..1000 => status,
            code => code / 100,
        }
    }
}
