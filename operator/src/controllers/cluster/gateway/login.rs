//! The certificate and client settings of a gateway whose users log in.

use crds::Reason;
use crds::cluster::resource::ClusterStatus;
use crds::cluster::security::SecurityMode;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::{Secret, SecretVolumeSource, Volume};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use super::Gateway;
use crate::clients::access::verified_authority;
use crate::cluster_info::token_listener::TokenListener;
use crate::controllers::user::SCRAM_LISTENER;
use crate::kubernetes::{Health, KubeError, api};
use crate::pki::authority::{
    Authority, CERTIFICATE_KEY, IssueError, Issued, PRIVATE_KEY, Subject, TRUSTED_KEY,
    holder_labels, secret_text,
};
use crate::workload::{self, PodPlan, hash};

/// Mount path of the Secret.
const DIR: &str = "/etc/vltava-tls";
const PROPERTIES_KEY: &str = "client.properties";
/// Settings for tokens. A separate file keeps the old pod working if its update is held.
const TOKEN_PROPERTIES_KEY: &str = "token.properties";

pub(crate) struct Login {
    /// Address of the listener that verifies passwords or tokens.
    bootstrap: String,
    uses_tokens: bool,
    pub(super) secret: Secret,
    /// Hash of the certificates, so that a renewal restarts the pods.
    pub(super) hash: String,
}

/// Returns `None` unless the brokers require authentication. The inner error is a reason to wait.
pub(super) async fn prepare(
    gateway: &Gateway<'_>,
    status: &ClusterStatus,
    token_listener: Option<TokenListener<'_>>,
) -> Result<Result<Option<Login>, Health>, KubeError> {
    let Some(security) = status.security.as_ref().filter(|it| it.mode == SecurityMode::Required)
    else {
        return Ok(Ok(None));
    };
    let client = &gateway.ctx.client;
    let namespace = gateway.namespace();
    let listener_name = token_listener.map_or(SCRAM_LISTENER, |it| it.name);
    let listener = security.listeners.iter().find(|listener| listener.name == listener_name);
    let authority = verified_authority(client, &namespace, gateway.labels.owner).await?;
    let wait = |text: &str| Health::reconciling(Reason::ClusterNotReady, text);
    let (Some(listener), Some(authority)) = (listener, authority) else {
        return Ok(Err(wait(&format!(
            "waiting for the cluster's CA and its {listener_name} listener"
        ))));
    };
    let live = api::get_owned(client, &gateway.owner(), &namespace, &gateway.secret_name()).await?;
    let uses_tokens = token_listener.is_some();
    let login = Login::new(gateway, &listener.bootstrap, uses_tokens, &authority, live.as_ref());
    Ok(login.map(Some).map_err(|error| wait(&error.to_string())))
}

/// Returns the host names of a Service and of `kubectl port-forward`.
fn server_names(service: &str, namespace: &str) -> Vec<String> {
    let qualified =
        ["", ".svc", ".svc.cluster.local"].map(|suffix| format!("{service}.{namespace}{suffix}"));
    [qualified, [service, "localhost", "127.0.0.1"].map(str::to_owned)].concat()
}

impl Login {
    /// Keeps the certificate in `live` until it is due for renewal.
    fn new(
        gateway: &Gateway<'_>,
        bootstrap: &str,
        uses_tokens: bool,
        authority: &Authority,
        live: Option<&Secret>,
    ) -> Result<Self, IssueError> {
        let namespace = gateway.namespace();
        let subject = Subject {
            common_name: gateway.name.clone(),
            server_names: server_names(&gateway.name, &namespace),
        };
        let stored = |key| Some(secret_text(live?, key)?.to_owned());
        let now = Timestamp::now();
        let issued = match (stored(CERTIFICATE_KEY), stored(PRIVATE_KEY)) {
            (Some(certificate_pem), Some(key_pem))
                if authority.is_current(&certificate_pem, &subject, now) =>
            {
                Issued { certificate_pem, key_pem }
            }
            _ => authority.signer().issue_for_server(&subject, now)?,
        };
        let hash = hash::of([issued.certificate_pem.as_str(), authority.trusted_pem()]);
        let properties = |mechanism: &str| {
            format!(
                "security.protocol=SASL_SSL\nsasl.mechanism={mechanism}\n\
             ssl.truststore.type=PEM\nssl.truststore.location={DIR}/{TRUSTED_KEY}\n"
            )
        };
        let files = [
            (CERTIFICATE_KEY, issued.certificate_pem),
            (PRIVATE_KEY, issued.key_pem),
            (TRUSTED_KEY, authority.trusted_pem().to_owned()),
            (PROPERTIES_KEY, properties("SCRAM-SHA-512")),
            (TOKEN_PROPERTIES_KEY, properties("OAUTHBEARER")),
        ];
        let mut secret = Secret {
            metadata: gateway.metadata(gateway.secret_name()),
            data: Some(files.map(|(key, text)| (key.to_owned(), ByteString(text.into()))).into()),
            ..Default::default()
        };
        secret.labels_mut().extend(holder_labels(&namespace, gateway.labels.owner));
        Ok(Self { bootstrap: bootstrap.to_owned(), uses_tokens, secret, hash })
    }

    /// Mounts the Secret, and makes the pod serve TLS on `port` of every interface.
    pub(super) fn add_to(&self, pod: &mut PodPlan<'_>, port: i32) {
        let properties = if self.uses_tokens { TOKEN_PROPERTIES_KEY } else { PROPERTIES_KEY };
        pod.args.extend([
            format!("--bootstrap={}", self.bootstrap),
            format!("--listen=0.0.0.0:{port}"),
            format!("--command-config={DIR}/{properties}"),
            format!("--tls-cert={DIR}/{CERTIFICATE_KEY}"),
            format!("--tls-key={DIR}/{PRIVATE_KEY}"),
        ]);
        let secret = Some(SecretVolumeSource {
            secret_name: Some(self.secret.name_any()),
            default_mode: Some(0o440),
            ..Default::default()
        });
        pod.volumes.push(Volume { name: "tls".to_owned(), secret, ..Default::default() });
        pod.mounts.push(workload::mount("tls", DIR, true));
    }
}
