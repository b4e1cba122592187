//! Deleting topics, once each: whoever creates a topic again under the name of a deleted one keeps it.

use protocol::messages::DeleteTopicsRequest;
use protocol::messages::delete_topics_request::DeleteTopicState;
use protocol::messages::delete_topics_response::DeletableTopicResult;
use protocol::{ApiKey, ErrorCode, Str, Uuid};

use super::Admin;
use super::topics::PerTopic;
use crate::cluster::Retry;
use crate::{ApiError, ClientError};

/// From this version on topics are deleted by name or id.
const FIRST_DELETE_BY_STATE: i16 = 6;

impl Admin {
    /// Deletes topics by name.
    pub async fn delete_topics(&self, names: &[String]) -> Result<PerTopic, ClientError> {
        let described = self.describe_topics(names).await?;
        let ids: Vec<Uuid> = described.into_iter().map(|topic| topic.topic_id).collect();
        // The first request takes the names: a broker that lags behind may know the id of an earlier topic.
        let mut known = vec![Uuid::ZERO; names.len()];
        let mut retry = Retry::new(&self.client);
        loop {
            let error = match self.delete_topics_once(names, &known).await {
                Ok(results) => return Ok(results),
                Err(e) => e,
            };
            retry.again(error).await?;
            // The topics may be deleted already, and others may have their names.
            known.clone_from(&ids);
        }
    }

    /// One try: by the ids that are not zero, else by name.
    async fn delete_topics_once(
        &self,
        names: &[String],
        ids: &[Uuid],
    ) -> Result<PerTopic, ClientError> {
        let connection = self.client.any_connection().await?;
        let by_state =
            connection.version(ApiKey::DeleteTopics).is_some_and(|v| v >= FIRST_DELETE_BY_STATE);
        let mut request =
            DeleteTopicsRequest { timeout_ms: self.timeout_ms(), ..Default::default() };
        if by_state {
            let state = |(name, id): (&String, &Uuid)| DeleteTopicState {
                name: id.is_zero().then(|| name.into()),
                topic_id: *id,
            };
            request.topics = names.iter().zip(ids).map(state).collect();
        } else {
            request.topic_names = names.iter().map(Str::from).collect();
        }
        let response = connection.call(&request).await?;
        Ok(response.responses.iter().map(|result| outcome(result, names, ids)).collect())
    }
}

/// What became of a topic. One that is not there any more under its id was deleted by an earlier try.
fn outcome(
    result: &DeletableTopicResult,
    names: &[String],
    ids: &[Uuid],
) -> (String, Result<(), ApiError>) {
    let by_id = || {
        let at = ids.iter().position(|id| !id.is_zero() && *id == result.topic_id)?;
        names.get(at).cloned()
    };
    let name = result.name.as_ref().map(ToString::to_string).or_else(by_id).unwrap_or_default();
    let outcome = match ErrorCode(result.error_code) {
        ErrorCode::UNKNOWN_TOPIC_ID => Ok(()),
        _ => ApiError::check_with(result.error_code, result.error_message.as_ref()),
    };
    (name, outcome)
}
