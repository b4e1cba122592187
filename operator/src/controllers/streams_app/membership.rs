//! Derives the state of an external application's workers from their consumer group. A running
//! container alone does not show that the program has reached the brokers.

use std::net::IpAddr;

use client::{GroupDescription, GroupMemberDescription};
use crds::Reason;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::validate::Desired;
use crate::kubernetes::Health;
use crate::reconciler::Context;

/// Returns the health of an application whose pods are all ready.
pub(super) async fn check(ctx: &Context, desired: &Desired, pods: &[Pod]) -> Health {
    let id = &desired.application_id;
    match ctx.kafka.group(&desired.address, id).await {
        Ok(Some(group)) if !group.members.is_empty() => health(&group, pods),
        Ok(_) => starting(format!(
            "group {id} has no members: check the pods' logs, and that spec.applicationId is the \
             program's application.id or group.id"
        )),
        Err(failure) => Health::reconciling(
            Reason::Unreachable,
            format!("cannot describe group {id}: {failure}"),
        ),
    }
}

fn health(group: &GroupDescription, pods: &[Pod]) -> Health {
    let GroupDescription { group_id, state, members, .. } = group;
    let has_joined = |pod: &Pod| members.iter().any(|member| runs_in(member, pod));
    // Behind NAT or a service mesh, no address matches, and members can only be counted.
    if pods.iter().any(has_joined)
        && let Some(absent) = pods.iter().find(|pod| !has_joined(pod))
    {
        return starting(format!("worker {} has not joined group {group_id}", absent.name_any()));
    }
    let text = format!(
        "group {group_id} is {state} (workers: {}, members: {})",
        pods.len(),
        members.len()
    );
    if state == "Stable" && members.len() >= pods.len() {
        Health::ready(text)
    } else {
        starting(text)
    }
}

fn runs_in(member: &GroupMemberDescription, pod: &Pod) -> bool {
    // Brokers format the address as Java does, after a slash.
    let host = member.client_host.rsplit('/').next().unwrap_or_default();
    let Ok(host) = host.parse::<IpAddr>() else { return false };
    let mut addresses = pod.status.iter().flat_map(|status| &status.pod_ips).flatten();
    addresses.any(|address| address.ip.parse() == Ok(host.to_canonical()))
}

fn starting(text: String) -> Health {
    Health::reconciling(Reason::AppStarting, text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn requires_a_stable_group_with_a_member_in_every_pod() {
        let pods = ["10.0.0.1", "fd00::2"].map(|ip| {
            let pod = json!({"metadata": {"name": "x"}, "status": {"podIPs": [{"ip": ip}]}});
            serde_json::from_value(pod).unwrap()
        });
        let member = |host: &str| GroupMemberDescription {
            member_id: String::new(),
            instance_id: None,
            client_id: String::new(),
            client_host: format!("/{host}"),
            assignment: Vec::new().into(),
        };
        for (state, hosts, expected) in [
            ("Stable", "10.0.0.1 fd00:0:0:0:0:0:0:2", Reason::Ready),
            ("PreparingRebalance", "10.0.0.1 fd00::2", Reason::AppStarting),
            ("Stable", "10.0.0.1 10.0.0.1", Reason::AppStarting),
            ("Stable", "127.0.0.6 127.0.0.6", Reason::Ready),
            ("Stable", "127.0.0.6", Reason::AppStarting),
        ] {
            let group = GroupDescription {
                group_id: "app".into(),
                state: state.into(),
                protocol_type: "consumer".into(),
                protocol: "stream".into(),
                members: hosts.split(' ').map(member).collect(),
            };
            assert_eq!(health(&group, &pods).reason(), expected, "{state} {hosts}");
        }
    }
}
