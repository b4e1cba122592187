//! Who may do what, with `rest.authentication=cluster`. Every user may read; a change needs Write on a topic.

use axum::http::request::Parts;
use http_login::{Access, Denied, Operation, ResourceType, User};

use super::input::Input;
use crate::error::Refusal;

const OPEN_PATHS: [&str; 3] = ["/livez", "/readyz", "/metrics"];

/// The logins of an instance.
#[derive(Debug)]
pub(crate) struct TopicAccess {
    pub(crate) access: Access,
    /// Where the schemas are kept.
    pub(crate) topic: String,
}

impl TopicAccess {
    /// Adds its user to a request.
    pub(super) async fn log_in(&self, request: &mut Parts) -> Result<(), Refusal> {
        if !OPEN_PATHS.contains(&request.uri.path()) {
            let user = self.access.user(request).await?;
            request.extensions.insert(user);
        }
        Ok(())
    }

    /// Who may write the schemas' topic may make every change.
    pub(super) async fn allow_change(&self, input: &Input) -> Result<(), Refusal> {
        let user = input.user.as_ref().ok_or(Denied::NoLogin)?;
        let of_all = self.may_write(user, &self.topic).await;
        // The mode IMPORT lets a client choose ids, which all subjects share.
        let subject = input.scope()?.filter(|_| !input.uri.path().starts_with("/mode"));
        let topic = subject.as_deref().and_then(topic_of);
        match (of_all, topic) {
            (Err(_), Some(topic)) => self.may_write(user, topic).await,
            (of_all, _) => of_all,
        }
    }

    async fn may_write(&self, user: &User, topic: &str) -> Result<(), Refusal> {
        Ok(self.access.require(user, Operation::Write, ResourceType::Topic, topic).await?)
    }
}

/// The topic whose keys or values a subject describes.
fn topic_of(subject: &str) -> Option<&str> {
    subject.strip_suffix("-key").or_else(|| subject.strip_suffix("-value"))
}
