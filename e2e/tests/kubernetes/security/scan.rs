//! Scans all other readable data, including the operator's trace log, for Secret values.

use std::collections::BTreeMap;
use std::process::Command;

use anyhow::{Result, ensure};
use e2e::kubectl::Namespace;
use e2e::vltava::Server;
use tempfile::TempDir;

use crate::operator;

/// Prints `NAME KEY VALUE` for each key of each Secret, as Kubernetes stores it and decoded.
const ALL_KEYS: &str = r#"go-template={{range .items}}{{$name := .metadata.name}}{{range $key, $value := .data}}§{{$name}} {{$key}} {{$value}}
{{base64decode $value}}{{end}}{{end}}"#;

pub(super) struct Scan {
    /// Maps each secret value to its origin.
    secrets: BTreeMap<String, String>,
    output: String,
    operator_log: Server,
    _dir: TempDir,
}

impl Scan {
    pub(super) fn begin() -> Result<Self> {
        operator::log_everything()?;
        let dir = TempDir::new()?;
        let mut follow = Command::new("kubectl");
        follow.args([
            "--namespace=vltava-system",
            "logs",
            "--follow",
            "--all-pods",
            "deployment/vltava",
        ]);
        let operator_log = Server::start(follow, &dir.path().join("operator.log"))?;
        Ok(Self { secrets: BTreeMap::new(), output: String::new(), operator_log, _dir: dir })
    }

    /// Records passwords, and from each private key a line without public material.
    pub(super) fn record_secrets(&mut self, namespace: &Namespace) -> Result<()> {
        for entry in namespace.kubectl(&["get", "secrets", "--output", ALL_KEYS], "")?.split('§') {
            let mut lines = entry.lines();
            let Some((place, stored)) = lines.next().and_then(|line| line.rsplit_once(' ')) else {
                continue;
            };
            let secret = match lines.next() {
                Some(password) if place.ends_with("password") => password,
                Some(first) if first.contains("PRIVATE KEY") => lines.next().unwrap_or(first),
                _ => continue,
            };
            self.secrets.extend([secret, stored].map(|text| (text.to_owned(), place.to_owned())));
        }
        Ok(())
    }

    pub(super) fn record_output(&mut self, namespace: &Namespace) -> Result<()> {
        for command in [
            "get vltava,configmaps,statefulsets,pods,services,events --output=yaml",
            "logs --selector=app.kubernetes.io/component --tail=-1",
            "exec demo-connect-0 -- /vltava http https://localhost:8083/connectors?expand=info&expand=status",
        ] {
            self.output += &namespace.kubectl(&command.split(' ').collect::<Vec<_>>(), "")?;
        }
        Ok(())
    }

    pub(super) fn ensure_no_leak(self) -> Result<()> {
        let log = self.operator_log.log();
        operator::upgrade()?;
        ensure!(
            log.contains("TRACE") && self.secrets.len() > 10,
            "there is little to look at or for"
        );
        for (secret, place) in &self.secrets {
            ensure!(!log.contains(secret), "the operator has logged {place}");
            ensure!(!self.output.contains(secret), "{place} is shown");
        }
        eprintln!(
            "none of {} secrets is in {} bytes",
            self.secrets.len(),
            log.len() + self.output.len()
        );
        Ok(())
    }
}
