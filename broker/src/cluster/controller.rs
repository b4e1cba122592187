//! Commands to the local controller, which runs only while this node leads the quorum. Other nodes
//! forward requests instead (see [`crate::cluster::forward`]).

use std::sync::Arc;

use quorum::controller::Command;

use super::{QuorumHandle, SubmitError};
use crate::image_cell::ImageCell;

#[derive(Debug, Clone)]
pub(crate) struct ControllerHandle {
    quorum: QuorumHandle,
    image: Arc<ImageCell>,
}

impl ControllerHandle {
    pub(crate) fn new(quorum: QuorumHandle, image: Arc<ImageCell>) -> Self {
        Self { quorum, image }
    }

    /// Executes a command and waits until it is committed and applied locally, so later requests to
    /// this broker see the result.
    ///
    /// # Errors
    /// [`SubmitError`].
    pub(crate) async fn submit<C>(&self, command: C) -> Result<C::Answer, SubmitError>
    where
        C: Command + Send + 'static,
        C::Answer: Send + 'static,
    {
        let (result, offset) = self.quorum.propose(command).await?;
        self.image.wait_for(|image| image.offset() >= offset).await;
        Ok(result)
    }

    /// Executes a command and waits only for the commit. For requests from other nodes.
    ///
    /// # Errors
    /// [`SubmitError`].
    pub(crate) async fn submit_without_apply<C>(&self, command: C) -> Result<C::Answer, SubmitError>
    where
        C: Command + Send + 'static,
        C::Answer: Send + 'static,
    {
        self.quorum.propose(command).await.map(|(result, _)| result)
    }
}
