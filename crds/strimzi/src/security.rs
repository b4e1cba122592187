//! The security mode, super users and network policy of a Cluster.

use crds::cluster::security::SecurityMode;
use serde_json::json;

use crate::fields::Fields;
use crate::listener;
use crate::object::Object;
use crate::output::Output;

/// Returns the fields `security` and `listeners`. `users` are the cluster's KafkaUsers.
pub(crate) fn translate(
    kafka: &mut Fields<'_>,
    cluster: &str,
    users: &[&Object<'_>],
) -> (Output, SecurityMode) {
    let listeners = kafka.list("listeners");
    if listeners.is_empty() {
        kafka.at("listeners").error("expected at least one listener");
    }
    // The other modes give full access to anyone who can reach port 9092.
    let is_open = !kafka.has("authorization") && listeners.iter().any(listener::is_open);
    let mode = match (is_open, listeners.iter().any(|listener| listener.has("authentication"))) {
        (true, false) => SecurityMode::Disabled,
        (true, true) => SecurityMode::Optional,
        (false, _) => SecurityMode::Required,
    };
    if mode != SecurityMode::Disabled {
        kafka.at("listeners").note("the cluster has a new CA; clients must trust its certificate");
        if !kafka.has("authorization") {
            kafka.at("authorization").untranslated(
                "not set, but Vltava always enforces the ACLs of authenticated clients; give each \
                 User acls, or list it in spec.security.superUsers",
            );
        }
    }
    let super_users = kafka.optional_map("authorization").map(|a| authorization(a, users));
    let listeners = listener::translate(listeners, cluster, mode, &kafka.at("listeners"));
    let security = Output::default()
        .with("mode", json!(mode))
        .with("superUsers", super_users)
        .with("networkPolicy", Output::default().with("clientsFrom", listeners.clients_from));
    (Output::default().with("security", security).with("listeners", listeners.additional), mode)
}

/// Returns the super users.
fn authorization(mut authorization: Fields<'_>, users: &[&Object<'_>]) -> Vec<String> {
    authorization.require(&["type"]);
    if !authorization.take_if("type", "simple") {
        let message = "Vltava authorizes only with Kafka's ACLs; give each User acls";
        authorization.reject("type", message);
    }
    let mut principals = Vec::new();
    for (index, original) in authorization.strings("superUsers").iter().enumerate() {
        let location = authorization.at("superUsers").index(index);
        let common_name = original.strip_prefix("CN=");
        let name = common_name.unwrap_or(original);
        // Strimzi distinguishes the certificate `CN=alice` from the SASL user `alice`.
        let is_other_user = |user: &&Object<'_>| {
            let type_ = user.spec.peek("authentication")["type"].as_str().unwrap_or_default();
            user.id.name == name && type_.starts_with("tls") != common_name.is_some()
        };
        if name.is_empty() || name.starts_with("User:") || name.contains(';') {
            location.untranslated("expected one user name, without the prefix User:");
        } else if users.iter().any(is_other_user) {
            location.untranslated(format!(
                "User:{name} would make the KafkaUser {name} a super user, although it \
                 authenticates differently; rename one of them"
            ));
        } else if !principals.contains(&format!("User:{name}")) {
            principals.push(format!("User:{name}"));
            if common_name.is_some() {
                location.note(format!("becomes User:{name}, which also matches a SASL user"));
            }
        }
    }
    principals
}
