//! Mounts a User's Secret in a worker's pod.

use k8s_openapi::api::core::v1::{SecretVolumeSource, Volume};

use crate::workload::{PodPlan, mount, variable};

/// Mount path of the Secret, as referenced by the generated files.
pub(crate) const SECRET_DIR: &str = "/etc/vltava-user";
/// The `--command-config` of managed workers. Workers reload the files it refers to on change.
pub(crate) const WORKER_FILE: &str = "worker.properties";
/// Variant whose REST API also accepts plaintext. A separate file makes workers restart to switch
/// modes, and prevents them from reading content that the kubelet has not refreshed yet.
pub(crate) const OPTIONAL_WORKER_FILE: &str = "worker-optional.properties";
pub(crate) const CONFIG_FLAG: &str = "--command-config";
pub(crate) const BOOTSTRAP_VARIABLE: &str = "VLTAVA_BOOTSTRAP";
/// Readable by the pod's group.
const SECRET_MODE: i32 = 0o440;

/// Mounts a Secret as a volume, and makes the worker read its client settings from the key `file`.
pub(crate) fn mount_credentials(
    pod: &mut PodPlan<'_>,
    (volume, secret): (&str, &str),
    file: &str,
    bootstrap: &str,
) {
    let source = SecretVolumeSource {
        secret_name: Some(secret.to_owned()),
        default_mode: Some(SECRET_MODE),
        ..Default::default()
    };
    pod.volumes.push(Volume {
        name: volume.to_owned(),
        secret: Some(source),
        ..Default::default()
    });
    pod.mounts.push(mount(volume, SECRET_DIR, true));
    pod.args.push(format!("{CONFIG_FLAG}={SECRET_DIR}/{file}"));
    // For the commands that `kubectl exec` runs. The mode of the REST API is irrelevant to them.
    let file = if file == OPTIONAL_WORKER_FILE { WORKER_FILE } else { file };
    pod.env.push(variable("VLTAVA_COMMAND_CONFIG", &format!("{SECRET_DIR}/{file}")));
    pod.env.push(variable(BOOTSTRAP_VARIABLE, bootstrap));
}
