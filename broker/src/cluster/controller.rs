//! Commands to the local controller, which runs only while this node leads the quorum. Other nodes
//! forward requests instead (see [`crate::cluster::forward`]).

use std::sync::Arc;

use planted_bugs::planted;
use quorum::controller::{Command, Controller, Decision, Entropy};
use quorum::{MetadataImage, MetadataRecord};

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
        self.submit_on_standby(OnPrimary(command)).await?
    }

    /// Like [`Self::submit`], for a command that may change topics and settings in any role.
    ///
    /// # Errors
    /// [`SubmitError`].
    pub(crate) async fn submit_on_standby<C>(&self, command: C) -> Result<C::Answer, SubmitError>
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
        self.quorum.propose(OnPrimary(command)).await?.0
    }
}

/// Rejects a command if it changes something that a restore point has, and the cluster is not the
/// primary. The change would be lost in a switchover.
struct OnPrimary<C>(C);

impl<C: Command> Command for OnPrimary<C> {
    type Answer = Result<C::Answer, SubmitError>;

    fn decide(
        self,
        controller: &mut Controller,
        entropy: &mut dyn Entropy,
    ) -> Decision<Self::Answer> {
        let Decision { records, answer } = self.0.decide(controller, entropy);
        let is_read_only = controller.image().is_read_only();
        planted!(ChangeAcceptedWhileDemoting, is_read_only => false);
        // A read barrier repeats the current value.
        let next_producer_id = controller.image().next_producer_id();
        let barrier = MetadataRecord::ProducerIds { next_producer_id };
        if is_read_only && records.iter().any(|it| *it != barrier && MetadataImage::is_archived(it))
        {
            return Decision { records: Vec::new(), answer: Err(SubmitError::NotPrimary) };
        }
        Decision { records, answer: Ok(answer) }
    }
}
