//! Every API is authorized and filtered as in Apache Kafka. Each supported API must have a case in
//! `matrix/cases.yaml`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use e2e::process;

use super::DRIVERS;
use super::brokers::{Broker, Make, PLAIN_MODULE, Settings, with_both};
use crate::java::Java;

/// As in `matrix/Wire.java`.
const PASSWORD: &str = "matrix-password";

/// Response summaries, keyed by request and user.
type Answers = BTreeMap<String, String>;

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
        with_both(|make| answers(make, tempfile::tempdir()?.path(), &users, matrix()))?;
    let asked: BTreeSet<&String> = kafka.keys().chain(ours.keys()).collect();
    let differs = |asked: &&String| kafka.get(*asked) != ours.get(*asked);
    let show = |asked: &String| {
        format!("{asked}\n  Kafka  {:?}\n  Vltava {:?}", kafka.get(asked), ours.get(asked))
    };
    let differences: Vec<String> = asked.iter().copied().filter(differs).map(show).collect();
    ensure!(
        differences.is_empty(),
        "{} of {} differ:\n{}",
        differences.len(),
        asked.len(),
        differences.join("\n")
    );
    let refused = ours.values().filter(|answer| answer.contains("AUTHORIZATION_FAILED")).count();
    ensure!(refused > 0 && refused < ours.len(), "{refused} of {} are rejected", ours.len());
    eprintln!("{} responses match Kafka's, {refused} of them errors", ours.len());
    Ok(())
}

fn answers(make: Make, folder: &Path, users: &str, mut matrix: Command) -> Result<Answers> {
    let passwords: Vec<String> =
        users.lines().chain(["admin"]).map(|user| format!("user_{user}=\"{PASSWORD}\"")).collect();
    let lines = format!(
        "listener.name.clients.plain.sasl.jaas.config={PLAIN_MODULE} required username=admin password=\"{PASSWORD}\" {};",
        passwords.join(" ")
    );
    let listeners = &[("CLIENTS", "SASL_PLAINTEXT")];
    let broker =
        Broker::start(make, folder, &Settings { listeners, password: PASSWORD, lines, jwks: "" })?;
    let output = process::run(matrix.arg(&broker.addresses[0]), "")?;
    let (untried, tried): (Vec<_>, Vec<_>) = output
        .lines()
        .filter_map(|line| line.split_once('\t'))
        .partition(|line| line.0 == "no case");
    // Kafka has APIs that we do not offer.
    ensure!(make == Make::Kafka || untried.is_empty(), "{untried:?}");
    Ok(tried.into_iter().map(|(asked, answer)| (asked.to_owned(), answer.to_owned())).collect())
}
