//! The console's public URL, trusted proxies and single sign-on. No I/O.

use std::net::IpAddr;

use crds::Reason;
use crds::cluster::console::{Console, Oidc, SecretKeyRef};
use crds::cluster::resource::ClusterSpec;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{KeyToPath, SecretVolumeSource, Volume};
use reqwest::Url;
use reqwest::header::HeaderName;

use crate::cluster_info::token_listener::TokenListener;
use crate::kubernetes::Health;
use crate::workload::{self, PodPlan};

const URL_FLAG: &str = "--public-url";
/// Parameters of the authorization request that the console sets.
const RESERVED_PARAMETERS: [&str; 9] = [
    "client_id",
    "code_challenge",
    "code_challenge_method",
    "nonce",
    "redirect_uri",
    "response_mode",
    "response_type",
    "scope",
    "state",
];

/// Rejects settings with which the console would not start, since its only pod would be replaced.
pub(super) fn validate(cluster: &ClusterSpec, spec: &Console) -> Result<(), Health> {
    let has_proxies = !spec.trusted_proxies.is_empty();
    let error = match &spec.single_sign_on {
        Some(_) if spec.public_url.is_none() => "singleSignOn needs publicUrl",
        None if has_proxies && spec.public_url.is_none() => "trustedProxies needs publicUrl",
        Some(sso) if sso.oidc.is_some() == sso.proxy.is_some() => {
            "singleSignOn needs exactly one of oidc and proxy"
        }
        Some(sso) if sso.proxy.is_some() && !has_proxies => {
            "singleSignOn.proxy needs trustedProxies"
        }
        Some(_) if TokenListener::of_console(cluster).is_none() => {
            "singleSignOn.listener must name an internal or clusterIP listener with \
             authentication: oauth, with TLS, and without certificateSecret"
        }
        _ => match find_invalid_value(cluster, spec) {
            Some(error) => error,
            None => return Ok(()),
        },
    };
    Err(Health::stalled(Reason::InvalidSpec, format!("spec.console.{error}")))
}

fn find_invalid_value(cluster: &ClusterSpec, spec: &Console) -> Option<&'static str> {
    if !is_public_url(spec.public_url.as_ref()?) {
        return Some("publicUrl must have the form https://HOST[:PORT][/PATH]");
    }
    if !spec.trusted_proxies.iter().all(|range| is_network(range)) {
        return Some("trustedProxies must be IP addresses, or networks such as 10.0.0.0/8");
    }
    let sso = spec.single_sign_on.as_ref()?;
    if let Some(proxy) = &sso.proxy {
        if proxy.token_header.parse::<HeaderName>().is_err() {
            return Some("singleSignOn.proxy.tokenHeader must be the name of an HTTP header");
        }
        if Url::parse(proxy.logout_url.as_ref()?).is_err() {
            return Some("singleSignOn.proxy.logoutUrl must be a URL");
        }
    }
    let oidc = sso.oidc.as_ref()?;
    let issuer = oidc.issuer.as_ref().unwrap_or(&TokenListener::of_console(cluster)?.oauth.issuer);
    if secure_url(issuer).is_none() {
        return Some("singleSignOn.oidc.issuer, or else the listener's, must be an https URL");
    }
    let is_invalid = |name: &String| {
        name.is_empty() || name.contains('=') || RESERVED_PARAMETERS.contains(&name.as_str())
    };
    oidc.parameters
        .keys()
        .any(is_invalid)
        .then_some("singleSignOn.oidc.parameters has an invalid or reserved name, such as scope")
}

/// Parses a URL that uses HTTPS or the loopback interface.
fn secure_url(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok()?;
    let is_loopback = matches!(url.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"));
    (url.scheme() == "https" || (url.scheme() == "http" && is_loopback)).then_some(url)
}

fn is_public_url(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/-._~".contains(c);
    !text.contains(['@', '?', '#'])
        && secure_url(text)
            .is_some_and(|url| url.path().chars().all(is_plain) && !url.path().contains("//"))
}

fn is_network(text: &str) -> bool {
    let (address, prefix) = text.split_once('/').unwrap_or((text, "0"));
    let Ok(address) = address.parse::<IpAddr>() else { return false };
    prefix.parse::<u8>().is_ok_and(|bits| bits <= if address.is_ipv4() { 32 } else { 128 })
}

/// Returns whether the pod has a public URL, which proves that its image knows these flags.
pub(super) fn is_enabled(set: &StatefulSet) -> bool {
    let pod = set.spec.iter().flat_map(|spec| &spec.template.spec);
    let mut args = pod.flat_map(|pod| &pod.containers).flat_map(|it| &it.args).flatten();
    args.any(|arg| arg.starts_with(URL_FLAG))
}

pub(super) fn add_to(pod: &mut PodPlan<'_>, cluster: &ClusterSpec, spec: &Console) {
    pod.args.extend(spec.public_url.iter().map(|url| format!("{URL_FLAG}={url}")));
    pod.args.extend(spec.trusted_proxies.iter().map(|range| format!("--trusted-proxy={range}")));
    let (Some(sso), Some(listener)) = (&spec.single_sign_on, TokenListener::of_console(cluster))
    else {
        return;
    };
    pod.args.push(format!("--user-claim={}", listener.user_claim()));
    if let Some(proxy) = &sso.proxy {
        pod.args.push(format!("--proxy-token-header={}", proxy.token_header));
        pod.args.extend(proxy.logout_url.iter().map(|url| format!("--proxy-logout-url={url}")));
    }
    if let Some(oidc) = &sso.oidc {
        add_oidc(pod, oidc, oidc.issuer.as_ref().unwrap_or(&listener.oauth.issuer));
    }
}

fn add_oidc(pod: &mut PodPlan<'_>, oidc: &Oidc, issuer: &str) {
    pod.args.push(format!("--oidc-issuer={issuer}"));
    pod.args.push(format!("--oidc-client-id={}", oidc.client_id));
    pod.args.extend(oidc.scopes.iter().map(|scope| format!("--oidc-scope={scope}")));
    for (name, value) in &oidc.parameters {
        pod.args.push(format!("--oidc-parameter={name}={value}"));
    }
    if let Some(secret) = &oidc.client_secret_ref {
        add_file_flag(pod, "oidc-client-secret-file", secret);
    }
    if let Some(secret) = &oidc.ca_secret_ref {
        add_file_flag(pod, "oidc-ca", secret);
    }
}

/// Mounts one key of a Secret, which the operator never reads, and passes its path in `flag`.
fn add_file_flag(pod: &mut PodPlan<'_>, flag: &str, secret: &SecretKeyRef) {
    let item =
        KeyToPath { key: secret.key.clone(), path: "value".to_owned(), ..Default::default() };
    let dir = format!("/etc/vltava-{flag}");
    pod.args.push(format!("--{flag}={dir}/{}", item.path));
    let source = SecretVolumeSource {
        secret_name: Some(secret.name.clone()),
        items: Some(vec![item]),
        default_mode: Some(0o440),
        ..Default::default()
    };
    pod.volumes.push(Volume { name: flag.to_owned(), secret: Some(source), ..Default::default() });
    pod.mounts.push(workload::mount(flag, &dir, true));
}
