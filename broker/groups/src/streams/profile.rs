//! What a member says about itself in its heartbeats.

use protocol::Str;
use protocol::messages::streams_group_member_metadata_value::{Endpoint, KeyValue};

use super::edit::Edit;
use super::group::Change;
use super::heartbeat::StreamsHeartbeat;
use super::member::Profile;

impl Edit<'_> {
    /// Takes over what a member says about itself; whether any of it is new.
    pub(super) fn update_profile(&mut self, id: &Str, beat: &StreamsHeartbeat) -> bool {
        let before = self.group.members.get(id).map(|member| &member.profile);
        let profile = profile(beat, before.cloned().unwrap_or_default());
        let is_new = before != Some(&profile);
        if is_new {
            self.make(Change::Profile(id.clone(), Some(Box::new(profile))));
        }
        is_new
    }
}

/// What a request does not say stays as it was. Nothing of the result points into the request.
fn profile(beat: &StreamsHeartbeat, mut profile: Profile) -> Profile {
    let request = &beat.request;
    let take = |known: &mut Str, said: &Str| {
        if known != said {
            *known = Str::copy(said);
        }
    };
    take(&mut profile.client_id, &beat.client_id);
    take(&mut profile.client_host, &beat.client_host);
    if let Some(process_id) = &request.process_id {
        take(&mut profile.process_id, process_id);
    }
    if let Some(rack_id) = &request.rack_id {
        profile.rack_id = Some(Str::copy(rack_id));
    }
    if request.rebalance_timeout_ms >= 0 {
        profile.rebalance_timeout_ms = request.rebalance_timeout_ms;
    }
    if let Some(topology) = &request.topology {
        profile.topology_epoch = topology.epoch;
    }
    if let Some(endpoint) = &request.user_endpoint {
        let (host, port) = (Str::copy(&endpoint.host), endpoint.port);
        profile.user_endpoint = Some(Endpoint { host, port });
    }
    if let Some(tags) = &request.client_tags {
        let tags = tags.iter().map(|tag| (Str::copy(&tag.key), Str::copy(&tag.value)));
        profile.client_tags = tags.map(|(key, value)| KeyValue { key, value }).collect();
        profile.client_tags.sort_by(|a, b| a.key.cmp(&b.key));
    }
    profile
}
