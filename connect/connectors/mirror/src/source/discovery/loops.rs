//! Keeps a topic from being copied in both directions.

use super::TopicDiscovery;
use crate::error::ClusterError;
use crate::keys::PROVENANCE;
use crate::offsets::write_claims;

impl TopicDiscovery {
    /// Removes the topics that the reverse flow replicates.
    ///
    /// If a topic keeps its name and its records have no provenance header, the reverse flow would
    /// replicate them back. A flow therefore claims such topics first, and skips those that the
    /// reverse flow has claimed. If both flows claim a topic concurrently, at least one sees the
    /// other's claim.
    pub(super) async fn prevent_loops(
        &mut self,
        topics: &mut Vec<String>,
        notes: &mut Vec<String>,
    ) -> Result<(), ClusterError> {
        let Some((flow, reverse)) = self.settings.naming.flow().zip(self.reverse.as_mut()) else {
            return Ok(());
        };
        let may_loop = |topic: &String| flow.target_name(topic) == *topic;
        if self.settings.adds_provenance || !topics.iter().any(may_loop) {
            return Ok(());
        }
        reverse.catch_up().await?;
        let is_new = |topic: &&String| {
            may_loop(topic) && !self.claimed.contains(*topic) && !reverse.has_topic(topic)
        };
        let new: Vec<&str> = topics.iter().filter(is_new).map(String::as_str).collect();
        if self.settings.syncs.is_some() && !new.is_empty() {
            let client = flow.syncs_cluster(&self.source, &self.target);
            write_claims(client, &flow.syncs_topic().into(), &new).await.map_err(Box::new)?;
            self.claimed.extend(new.into_iter().map(str::to_owned));
            reverse.catch_up().await?;
        }
        for topic in topics.extract_if(.., |topic| may_loop(topic) && reverse.has_topic(topic)) {
            notes.push(format!(
                "{topic} is not copied, because {} indicates that it is copied in the other \
                 direction: set {PROVENANCE}=true in both",
                reverse.topic()
            ));
        }
        Ok(())
    }
}
