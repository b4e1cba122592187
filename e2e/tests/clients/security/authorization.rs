//! Every API is authorized and filtered as in Apache Kafka. Each supported API must have a case in
//! `matrix/cases.yaml`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use e2e::process;

use super::DRIVERS;
use super::brokers::{Broker, PLAIN_MODULE, Settings, Vendor, with_both};
use crate::java::Java;

/// As in `matrix/Wire.java`.
const PASSWORD: &str = "matrix-password";

/// Response summaries, keyed by request and user.
type Responses = BTreeMap<String, String>;

#[test]
fn authorization_matches_kafka_for_every_api() -> Result<()> {
    let classes = tempfile::tempdir()?;
    let java =
        Java::from_environment()?.with_sources(&format!("{DRIVERS}/matrix"), classes.path())?;
    let matrix = || {
        let mut command = java.program("Matrix");
        command.arg(format!("{DRIVERS}/matrix/cases.yaml"));
        command
    };
    let users = process::run(&mut matrix(), "")?;
    let (kafka, ours) =
        with_both(|make| responses(make, tempfile::tempdir()?.path(), &users, matrix()))?;
    let requested: BTreeSet<&String> = kafka.keys().chain(ours.keys()).collect();
    let differs = |requested: &&String| kafka.get(*requested) != ours.get(*requested);
    let show = |requested: &String| {
        format!(
            "{requested}\n  Kafka  {:?}\n  Vltava {:?}",
            kafka.get(requested),
            ours.get(requested)
        )
    };
    let differences: Vec<String> = requested.iter().copied().filter(differs).map(show).collect();
    ensure!(
        differences.is_empty(),
        "{} of {} differ:\n{}",
        differences.len(),
        requested.len(),
        differences.join("\n")
    );
    let rejected =
        ours.values().filter(|response| response.contains("AUTHORIZATION_FAILED")).count();
    ensure!(rejected > 0 && rejected < ours.len(), "{rejected} of {} are rejected", ours.len());
    eprintln!("{} responses match Kafka's, {rejected} of them errors", ours.len());
    Ok(())
}

fn responses(make: Vendor, dir: &Path, users: &str, mut matrix: Command) -> Result<Responses> {
    let passwords: Vec<String> =
        users.lines().chain(["admin"]).map(|user| format!("user_{user}=\"{PASSWORD}\"")).collect();
    let lines = format!(
        "listener.name.clients.plain.sasl.jaas.config={PLAIN_MODULE} required username=admin password=\"{PASSWORD}\" {};",
        passwords.join(" ")
    );
    let listeners = &[("CLIENTS", "SASL_PLAINTEXT")];
    let broker =
        Broker::start(make, dir, &Settings { listeners, password: PASSWORD, lines, jwks: "" })?;
    let output = process::run(matrix.arg(&broker.addresses[0]), "")?;
    let (untried, tried): (Vec<_>, Vec<_>) = output
        .lines()
        .filter_map(|line| line.split_once('\t'))
        .partition(|line| line.0 == "no case");
    // Kafka has APIs that we do not offer.
    ensure!(make == Vendor::Kafka || untried.is_empty(), "{untried:?}");
    Ok(tried
        .into_iter()
        .map(|(requested, response)| (requested.to_owned(), response.to_owned()))
        .collect())
}
