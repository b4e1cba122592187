//! The pod of an external application, which finds its settings in environment variables.

use crds::remote_cluster::PROPERTIES_KEY;
use k8s_openapi::api::core::v1::PodTemplateSpec;

use super::super::validate::Desired;
use crate::names::streams_app as names;
use crate::workload::credentials::SECRET_DIR;
use crate::workload::{DATA_DIR, PodPlan, adapt_to_third_party, variable};

/// Converts the plan of a Vltava worker, keeping its volumes and credentials.
pub(super) fn template(desired: &Desired, mut pod: PodPlan<'_>) -> PodTemplateSpec {
    let state_dir = format!("{DATA_DIR}/state");
    let host = format!("$(POD_NAME).{}.{}.svc", names::common(&desired.name), desired.namespace);
    pod.env.extend([
        variable("POD_HOST", &host),
        variable("KAFKA_BOOTSTRAP_SERVERS", &desired.bootstrap),
        variable("KAFKA_APPLICATION_ID", &desired.application_id),
        variable("KAFKA_STATE_DIR", &state_dir),
        variable("SPRING_KAFKA_BOOTSTRAP_SERVERS", &desired.bootstrap),
        variable("SPRING_KAFKA_CONSUMER_GROUP_ID", &desired.application_id),
        variable("SPRING_KAFKA_STREAMS_APPLICATION_ID", &desired.application_id),
        variable("SPRING_KAFKA_STREAMS_STATE_DIR", &state_dir),
    ]);
    if pod.mounts.iter().any(|mount| mount.mount_path == SECRET_DIR) {
        // The Secret of an external cluster need not have Spring's file.
        let spring = format!("optional:file:{SECRET_DIR}/spring.properties");
        pod.env.extend([
            variable("KAFKA_CLIENT_PROPERTIES", &format!("{SECRET_DIR}/{PROPERTIES_KEY}")),
            variable("SPRING_CONFIG_IMPORT", &spring),
        ]);
    }
    desired.certificates.add_to(&mut pod);
    let mut template = pod.template();
    adapt_to_third_party(template.spec.get_or_insert_default());
    template
}
