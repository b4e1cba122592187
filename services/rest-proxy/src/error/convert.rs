//! Maps broker and registry errors to error codes.

use client::{ApiError, ClientError, CommitError, ConsumeError, GroupError, ProduceError};
use connect_formats::registry::RegistryError;
use protocol::ErrorCode;

use super::{Code, RestError};

fn from_kafka(code: ErrorCode) -> Code {
    match code {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID => Code::NoResource,
        ErrorCode::GROUP_ID_NOT_FOUND => Code::NotFound,
        ErrorCode::UNKNOWN_SERVER_ERROR => Code::Kafka,
        _ if code.name().ends_with("AUTHORIZATION_FAILED") => Code::Unauthorized,
        _ if code.is_retriable() => Code::Retriable,
        _ => Code::RejectedByKafka,
    }
}

impl From<ApiError> for RestError {
    fn from(error: ApiError) -> RestError {
        from_kafka(error.code).with(error)
    }
}

impl From<ClientError> for RestError {
    fn from(error: ClientError) -> RestError {
        match error {
            ClientError::Api(error) => error.into(),
            _ if error.is_authentication() => Code::Unauthenticated.with(error),
            _ if error.is_retriable() => Code::Retriable.with(error),
            _ => Code::Kafka.with(error),
        }
    }
}

impl From<ProduceError> for RestError {
    fn from(error: ProduceError) -> RestError {
        let code = match &error {
            ProduceError::Metadata(error) => return error.clone().into(),
            ProduceError::Refused { error, .. } => from_kafka(error.code),
            ProduceError::UnknownPartition(_) => Code::NoPartition,
            ProduceError::RecordTooLarge { .. } => Code::TooLarge,
            ProduceError::Records(_) => Code::Kafka,
            _ => Code::Retriable,
        };
        code.with(error)
    }
}

impl From<ConsumeError> for RestError {
    fn from(error: ConsumeError) -> RestError {
        let code = match &error {
            ConsumeError::Client(error) | ConsumeError::Group(GroupError::Client { error, .. }) => {
                return error.clone().into();
            }
            ConsumeError::Refused { error, .. }
            | ConsumeError::Group(GroupError::Refused { error, .. }) => from_kafka(error.code),
            ConsumeError::NotAssigned(_) => Code::IllegalState,
            _ => Code::Kafka,
        };
        code.with(error)
    }
}

impl From<CommitError> for RestError {
    fn from(error: CommitError) -> RestError {
        match error {
            CommitError::Client(error) => error.into(),
            _ => Code::IllegalState.with(error),
        }
    }
}

impl From<RegistryError> for RestError {
    fn from(error: RegistryError) -> RestError {
        match error {
            RegistryError::Refused { status: 403, .. } => Code::Unauthorized.with(error),
            RegistryError::Unavailable { .. } => Code::Retriable.with(error),
            _ => Code::InvalidSchema.with(error),
        }
    }
}
