//! Test namespaces in a real cluster, using `kubectl` and `helm` from `$PATH` and `$KUBECONFIG`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::text::{self, Counts};
use crate::{process, wait};

/// Covers scheduling, volume provisioning and broker recovery on a busy machine.
const READY_DEADLINE: Duration = Duration::from_secs(240);

/// Runs kubectl and returns its output.
pub fn kubectl<S: AsRef<std::ffi::OsStr>>(
    arguments: impl IntoIterator<Item = S>,
    input: &str,
) -> Result<String> {
    process::run(Command::new("kubectl").args(arguments), input)
}

/// Resolves a repository path, such as `examples/wordcount`.
pub fn repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// A dedicated test namespace, deleted after the test. On failure, its state is printed first.
#[derive(Debug)]
pub struct Namespace {
    name: String,
}

/// The identity of a pod, used to detect replacements and restarts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Pod {
    pub name: String,
    pub uid: String,
    pub restarts: u64,
}

impl Namespace {
    /// Runs the test in a fresh namespace.
    pub fn run(name: &str, test: impl FnOnce(&Namespace) -> Result<()>) -> Result<()> {
        let namespace = Self { name: name.to_owned() };
        // Clean up after an interrupted test.
        kubectl(["delete", "namespace", name, "--ignore-not-found"], "")?;
        kubectl(["create", "namespace", name], "")?;
        let result = test(&namespace);
        if result.is_err() {
            namespace.print_state();
        }
        kubectl(["delete", "namespace", name, "--wait=false"], "")?;
        result
    }

    /// Runs kubectl in this namespace.
    pub fn kubectl(&self, arguments: &[&str], input: &str) -> Result<String> {
        kubectl(["--namespace", &self.name].iter().chain(arguments), input)
    }

    /// Runs a kubectl command that must fail, and returns its error output.
    pub fn rejected(&self, arguments: &[&str], input: &str) -> Result<String> {
        let mut command = Command::new("kubectl");
        command.args(["--namespace", &self.name]).args(arguments);
        let finished = process::try_run(&mut command, input)?;
        ensure!(!finished.status.success(), "it was accepted: {}", finished.stdout);
        Ok(finished.stderr)
    }

    /// Applies all manifests in a directory.
    pub fn apply_dir(&self, dir: &Path) -> Result<String> {
        self.kubectl(&["apply", "-f", &dir.to_string_lossy()], "")
    }

    /// Applies a YAML manifest.
    pub fn apply(&self, yaml: &str) -> Result<String> {
        self.kubectl(&["apply", "-f", "-"], yaml)
    }

    fn json(&self, arguments: &[&str]) -> Result<Value> {
        let text = self.kubectl(&[arguments, &["--output", "json"]].concat(), "")?;
        serde_json::from_str(&text).context("kubectl wrote no JSON")
    }

    /// Returns all Vltava objects in the namespace.
    pub fn objects(&self) -> Result<Vec<Value>> {
        let list = self.json(&["get", "vltava"])?;
        Ok(list["items"].as_array().cloned().unwrap_or_default())
    }

    /// Returns one object, such as `streamsapp/word-count`.
    pub fn object(&self, name: &str) -> Result<Value> {
        self.json(&["get", name])
    }

    /// Returns the namespace name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Fails with the reason unless the object's latest generation is ready.
    pub fn is_ready(&self, name: &str) -> Result<()> {
        is_ready(&self.object(name)?)
    }

    /// Waits until every object reports `Ready=True` for its latest generation.
    pub fn wait_until_ready(&self) -> Result<()> {
        wait::until("all objects to be Ready", READY_DEADLINE, || {
            let objects = self.objects()?;
            ensure!(!objects.is_empty(), "there are none");
            for object in &objects {
                is_ready(object)?;
            }
            Ok(())
        })
    }

    /// Waits for `Stalled=True` and returns its reason and message.
    pub fn wait_until_stalled(&self, name: &str) -> Result<(String, String)> {
        wait::until(&format!("{name} to be Stalled"), READY_DEADLINE, || {
            let object = self.object(name)?;
            let stalled = condition(&object, "Stalled").context("it has no condition Stalled")?;
            ensure!(stalled["status"] == "True", "it is not: {stalled}");
            let text = |field: &str| stalled[field].as_str().unwrap_or_default().to_owned();
            Ok((text("reason"), text("message")))
        })
    }

    /// Returns the pods of a component: `broker`, `connect`, `registry` or `streams`.
    pub fn pods(&self, component: &str) -> Result<Vec<Pod>> {
        let selector = format!("app.kubernetes.io/component={component}");
        let list = self.json(&["get", "pods", "--selector", &selector])?;
        let mut pods: Vec<Pod> = list["items"].as_array().into_iter().flatten().map(pod).collect();
        pods.sort();
        Ok(pods)
    }

    /// Returns a component's only pod.
    pub fn pod(&self, component: &str) -> Result<Pod> {
        let pods = self.pods(component)?;
        ensure!(pods.len() == 1, "{} pods do {component}", pods.len());
        pods.into_iter().next().context("no pod")
    }

    /// Runs a `vltava` command in a component's pod, with `input` on stdin.
    pub fn exec(&self, component: &str, arguments: &[&str], input: &str) -> Result<String> {
        let pod = self.pod(component)?.name;
        let command = [&["exec", "-i", &pod, "--", "/vltava"], arguments].concat();
        self.kubectl(&command, input)
    }

    /// Sends an HTTPS request from a pod to itself, using its certificate. `target` is `PORT/PATH`.
    pub fn request(&self, pod: &str, method: &str, target: &str, body: &str) -> Result<String> {
        let url = format!("https://localhost:{target}");
        let mut command = vec!["exec", pod, "--", "/vltava", "http", "-X", method, &url];
        if !body.is_empty() {
            command.extend(["--data", body]);
        }
        self.kubectl(&command, "")
    }

    /// Returns the value of a Secret key.
    pub fn secret(&self, name: &str, key: &str) -> Result<String> {
        let template = format!("go-template={{{{index .data \"{key}\" | base64decode}}}}");
        self.kubectl(&["get", "secret", name, "--output", &template], "")
    }

    /// Deletes a component's pod and waits until its replacement is ready.
    pub fn replace_pod(&self, component: &str, how: &[&str]) -> Result<()> {
        let old = self.pod(component)?;
        self.kubectl(&[&["delete", "pod", &old.name], how].concat(), "")?;
        wait::until(&format!("another {component} pod"), READY_DEADLINE, || {
            let new = self.pod(component)?;
            ensure!(new.uid != old.uid, "it is still the old one");
            let pod = self.json(&["get", "pod", &new.name])?;
            let ready = condition(&pod, "Ready").context("it has no condition Ready")?;
            ensure!(ready["status"] == "True", "{}: {ready}", new.name);
            Ok(())
        })
    }

    /// Reads word counts from a file on the Connect worker's volume. The last line per word wins.
    pub fn counts(&self, file: &str) -> Result<Counts> {
        text::last_counts(&self.exec("connect", &["file", "cat", file], "")?)
    }

    fn print_state(&self) {
        let show = |arguments: &[&str]| {
            let text = self.kubectl(arguments, "").unwrap_or_else(|error| format!("{error:#}"));
            eprintln!("--- kubectl {}\n{text}", arguments.join(" "));
        };
        show(&["get", "vltava", "--output", "wide"]);
        show(&["get", "pods,persistentvolumeclaims,services", "--output", "wide"]);
        show(&["get", "events", "--sort-by=.lastTimestamp"]);
        for component in ["broker", "connect", "registry", "streams"] {
            let selector = format!("app.kubernetes.io/component={component}");
            show(&["logs", "--selector", &selector, "--tail=60", "--prefix"]);
        }
        let operator = [
            "--namespace",
            "vltava-system",
            "logs",
            "deployment/vltava",
            "--all-pods",
            "--tail=60",
        ];
        eprintln!("--- operator\n{}", kubectl(operator, "").unwrap_or_default());
    }
}

/// Parses a pod from JSON.
pub fn pod(pod: &Value) -> Pod {
    let text = |field: &str| pod["metadata"][field].as_str().unwrap_or_default().to_owned();
    let restarts = pod["status"]["containerStatuses"][0]["restartCount"].as_u64().unwrap_or(0);
    Pod { name: text("name"), uid: text("uid"), restarts }
}

/// Returns the object's condition of this type, if any.
pub fn condition<'a>(object: &'a Value, kind: &str) -> Option<&'a Value> {
    object["status"]["conditions"].as_array()?.iter().find(|condition| condition["type"] == kind)
}

/// Fails with the reason unless the object's latest generation is ready.
pub fn is_ready(object: &Value) -> Result<()> {
    let name = format!("{}/{}", object["kind"], object["metadata"]["name"]);
    let ready = condition(object, "Ready").with_context(|| format!("{name} has no Ready yet"))?;
    ensure!(
        ready["status"] == "True",
        "{name}: {} {}",
        ready["reason"].as_str().unwrap_or_default(),
        ready["message"].as_str().unwrap_or_default()
    );
    ensure!(
        object["status"]["observedGeneration"] == object["metadata"]["generation"],
        "{name} speaks of an older generation"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn ready_requires_latest_generation() {
        let object = |status: &str, observed: u64| {
            json!({
                "kind": "Topic", "metadata": {"name": "lines", "generation": 2},
                "status": {
                    "observedGeneration": observed,
                    "conditions": [{"type": "Ready", "status": status, "reason": "Applying"}],
                },
            })
        };
        assert!(is_ready(&object("True", 2)).is_ok());
        assert!(is_ready(&object("True", 1)).is_err());
        assert!(is_ready(&object("False", 2)).unwrap_err().to_string().contains("Applying"));
    }
}
