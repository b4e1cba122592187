//! Third-party clients authenticate with every mechanism over TLS, and get the same errors as from
//! Apache Kafka.

use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use e2e::process;
use serde_json::{Value, json};

use super::DRIVERS;
use super::brokers::{ALLOWED_URLS, Make, with_both};
use super::secrets;
use super::site::{PASSWORD, Site};
use crate::java::Java;

const TRIES: usize = 4;

#[derive(Debug, Clone, Copy)]
enum End {
    Served,
    LoginRefused,
    CertificateRefused,
    NoRight,
}

/// Each client's error text for the three kinds of rejection.
const CLIENTS: [(&str, [&str; 3]); 4] = [
    (
        "java",
        [
            "SaslAuthenticationException",
            "SslAuthenticationException",
            "TopicAuthorizationException",
        ],
    ),
    ("librdkafka", ["_AUTHENTICATION", "alert", "TOPIC_AUTHORIZATION_FAILED"]),
    ("kcat", ["SASL authentication error", "alert", "Topic authorization failed"]),
    ("kafka-python", ["SaslAuthenticationFailedError", "ALERT", "TopicAuthorizationFailedError"]),
];

#[test]
fn authentication_matches_kafka_for_every_client() -> Result<()> {
    let (kafka, ours) = with_both(|make| {
        let folder = tempfile::tempdir()?;
        let site = Site::start(make, folder.path())?;
        site.add_users()?;
        let token = site.delegation_token()?;
        let mut reports = Vec::new();
        for (client, refusals) in CLIENTS {
            let mut attempts = attempts(&site, client, &token);
            // librdkafka before 2.6.1 repeats its nonce in SCRAM's final message, which Kafka 4
            // rejects.
            if (make, client) == (Make::Kafka, "kcat") {
                attempts.retain(|(attempt, _)| !attempt["name"].to_string().contains("SCRAM"));
            }
            reports.push(
                check(&site, client, refusals, &attempts).with_context(|| format!("{make:?}"))?,
            );
        }
        if make == Make::Vltava {
            secrets::none_is_shown(&site, folder.path(), &token.1)?;
        }
        Ok(reports)
    })?;
    // The Java client reports the broker's message without ports or timestamps.
    let refusals = |report: &str| -> Vec<String> {
        report.lines().filter(|line| !line.contains("SslAuth")).map(str::to_owned).collect()
    };
    ensure!(
        refusals(&kafka[0]) == refusals(&ours[0]),
        "Kafka:\n{}\nVltava:\n{}",
        kafka[0],
        ours[0]
    );
    eprintln!(
        "{} attempts end as with Kafka",
        ours.iter().flat_map(|report| report.lines()).count()
    );
    Ok(())
}

fn attempts(site: &Site, client: &str, (token, hmac): &(String, String)) -> Vec<(Value, End)> {
    let (at, ca) = (&site.broker.addresses, site.certificates.path("ca.crt"));
    let sasl = |mechanism: &str, user: &str, password: &str| {
        let name = format!(
            "{client} {mechanism} {user}{}",
            if password == "wrong" { " wrong" } else { "" }
        );
        json!({"name": name, "broker": at[0], "ca": ca, "mechanism": mechanism, "user": user, "password": password})
    };
    let with = |mut attempt: Value, key: &str, value: &str| {
        attempt[key] = json!(value);
        attempt
    };
    let oauth = |user| with(sasl("OAUTHBEARER", user, PASSWORD), "provider", &site.token_url);
    let certificate = |name: &str| {
        let file = site.certificates.path(&format!("{name}.pem"));
        json!({"name": format!("{client} certificate {name}"), "broker": at[1], "ca": ca, "certificate": file})
    };
    let mut attempts = vec![
        (certificate("alice"), End::Served),
        (certificate("expired"), End::CertificateRefused),
        (certificate("foreign"), End::CertificateRefused),
        (sasl("SCRAM-SHA-512", "revoked", PASSWORD), End::LoginRefused),
        (sasl("SCRAM-SHA-512", "nobody", PASSWORD), End::NoRight),
    ];
    for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] {
        attempts.push((sasl(mechanism, "alice", PASSWORD), End::Served));
        attempts.push((sasl(mechanism, "alice", "wrong"), End::LoginRefused));
    }
    if client == "kcat" {
        // Debian's librdkafka cannot fetch tokens, so it creates unsigned ones.
        attempts.push((with(sasl("OAUTHBEARER", "alice", ""), "broker", &at[2]), End::Served));
    } else {
        attempts.push((oauth("alice"), End::Served));
        attempts.push((oauth("forged"), End::LoginRefused));
    }
    if client == "java" {
        attempts.push((oauth("stranger"), End::LoginRefused));
        // The other clients do not support delegation tokens.
        let delegated = with(sasl("SCRAM-SHA-512", token, hmac), "delegated", "true");
        attempts.push((with(delegated, "name", "java delegation token"), End::Served));
    }
    attempts
}

/// Runs the attempts and returns their outcomes. Retries unexpected failures, since a client may
/// report a closed connection instead of the rejection.
fn check(
    site: &Site,
    client: &str,
    refusals: [&str; 3],
    attempts: &[(Value, End)],
) -> Result<String> {
    let (mut left, mut ended, mut report) = (attempts.to_vec(), Vec::new(), String::new());
    for _ in 0..TRIES {
        let input = Value::from_iter(left.iter().map(|(attempt, _)| attempt.clone()));
        report = process::run(&mut driver(site, client)?, &input.to_string())?;
        // Java's log lines are interleaved.
        let lines: Vec<&str> =
            report.lines().filter(|line| line.split(' ').next() == Some(client)).collect();
        ensure!(lines.len() == left.len(), "{report}");
        for ((attempt, end), line) in std::mem::take(&mut left).into_iter().zip(lines) {
            let is_served = line.ends_with("\tok");
            ensure!(is_served == matches!(end, End::Served), "{line}: it should be {end:?}");
            let is_expected = match end {
                End::Served => true,
                End::LoginRefused => line.contains(refusals[0]),
                End::CertificateRefused => line.contains(refusals[1]),
                End::NoRight => line.contains(refusals[2]),
            };
            if is_expected { ended.push(line.to_owned()) } else { left.push((attempt, end)) }
        }
        if left.is_empty() {
            ended.sort();
            return Ok(ended.join("\n"));
        }
    }
    bail!("{client} does not report {refusals:?}:\n{report}")
}

fn driver(site: &Site, client: &str) -> Result<Command> {
    if client == "java" {
        let mut command = Java::from_environment()?.program(&format!("{DRIVERS}/Logins.java"));
        command.env("JAVA_TOOL_OPTIONS", format!("{ALLOWED_URLS}={}", site.token_url));
        return Ok(command);
    }
    let variable = if client == "librdkafka" { "LIBRDKAFKA_PYTHON" } else { "KAFKA_PYTHON" };
    let mut command = Command::new(std::env::var_os(variable).context(variable)?);
    command.arg(format!("{DRIVERS}/logins.py")).arg(client).env("no_proxy", "127.0.0.1");
    Ok(command)
}
