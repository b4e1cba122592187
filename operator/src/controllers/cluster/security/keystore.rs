//! The brokers' Secret with their certificate, trust roots and listener certificates. Brokers
//! reload it without restarting.

use crds::cluster::resource::Cluster;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use transport::tls::Acceptor;

use super::authority::unusable;
use super::certificates::Certificates;
use super::{SecuredCluster, broker_certificate};
use crate::controllers::cluster::dereference::Live;
use crate::kubernetes::labels::Map;
use crate::kubernetes::{Health, KubeError, api};
use crate::names::cluster as names;
use crate::pki::authority::{
    Authority, CERTIFICATE_KEY, CertificateInfo, IssueError, Issued, PRIVATE_KEY, TRUSTED_KEY,
    holder_labels, secret_text,
};
use crate::reconciler::{Context, Reconcile as _};
use crate::workload::hash;

/// Mount path in broker pods.
pub(super) const TLS_DIR: &str = "/etc/vltava-tls";
/// Key and certificate in one file, as Kafka's `ssl.keystore.location` takes them.
pub(super) const KEYSTORE: &str = "keystore.pem";
/// Client configuration for the CLI in a broker's pod.
pub(super) const COMMAND_CONFIG: &str = "client.properties";
/// Pod annotation with a hash of the Secret, excluding private keys. Changing it makes the kubelet
/// refresh the volume immediately.
const CERTIFICATES: &str = "vltava.dev/certificates";

/// An unusable user-provided Secret.
#[derive(Debug, thiserror::Error)]
pub(super) enum InvalidPair {
    #[error("there is no Secret {0} with a certificate in tls.crt and a key in tls.key")]
    Missing(String),
    #[error("tls.key of Secret {0} is not the unencrypted key of its tls.crt")]
    KeyMismatch(String),
    #[error("Secret {0}: {1}")]
    Authority(String, IssueError),
}

/// The file with the key and the certificate of one listener.
pub(super) fn listener_file(listener: &str) -> String {
    format!("listener-{listener}.pem")
}

pub(super) async fn read(
    ctx: &Context,
    cluster: &SecuredCluster,
) -> Result<Option<Secret>, KubeError> {
    api::get(&ctx.client, &cluster.namespace, &names::keystore(&cluster.name)).await
}

pub(super) async fn delete(ctx: &Context, cluster: &SecuredCluster) -> Result<(), KubeError> {
    match read(ctx, cluster).await?.filter(|secret| cluster.as_owner().owns(secret)) {
        Some(secret) => api::delete(&ctx.client, &secret).await,
        None => Ok(()),
    }
}

/// Reads the certificate and key from a user-provided Secret.
pub(super) async fn pair(
    ctx: &Context,
    namespace: &str,
    name: &str,
) -> Result<Result<Issued, InvalidPair>, KubeError> {
    let secret = api::get::<Secret>(&ctx.client, namespace, name).await?;
    Ok(secret.as_ref().and_then(pair_of).ok_or_else(|| InvalidPair::Missing(name.to_owned())))
}

fn pair_of(secret: &Secret) -> Option<Issued> {
    let certificate =
        secret_text(secret, CERTIFICATE_KEY).filter(|pem| CertificateInfo::read(pem).is_some())?;
    let key = secret_text(secret, PRIVATE_KEY).filter(|pem| pem.contains("PRIVATE KEY"))?;
    Some(Issued { certificate_pem: certificate.to_owned(), key_pem: key.to_owned() })
}

pub(super) async fn reconcile(
    ctx: &Context,
    (cluster, live): (&SecuredCluster, &Live),
    authority: &Authority,
    old: Option<&Secret>,
    state: &mut Certificates,
) -> Result<(), KubeError> {
    let before = old.and_then(pair_of);
    let broker_pair =
        match broker_certificate::renew(cluster, live, authority, before, Timestamp::now()) {
            Ok(broker_pair) => broker_pair,
            Err(error) => {
                (state.problem, state.are_missing) = (Some(unusable(&error)), old.is_none());
                return Ok(());
            }
        };
    state.brokers_not_after =
        CertificateInfo::read(&broker_pair.certificate_pem).map(|info| info.not_after);
    let mut files = listener_files(ctx, (cluster, live), old, &broker_pair, state).await?;
    files.extend([
        (TRUSTED_KEY.to_owned(), authority.trusted_pem().to_owned()),
        (KEYSTORE.to_owned(), combined_pem(&broker_pair)),
        (COMMAND_CONFIG.to_owned(), command_config(cluster)),
        (CERTIFICATE_KEY.to_owned(), broker_pair.certificate_pem),
        (PRIVATE_KEY.to_owned(), broker_pair.key_pem),
    ]);
    let hash = hash::of(files.values().filter_map(|text| text.rsplit("PRIVATE KEY").next()));
    let secret = secret(cluster, files);
    if old.is_none_or(|old| old.data != secret.data) {
        // Annotate the pods in the next reconcile, once their kubelets have seen the Secret.
        state.needs_requeue = true;
        return api::apply(&ctx.client, Cluster::MANAGER, &secret).await.map(drop);
    }
    if let Some(old) = old {
        api::adopt(&ctx.client, old, &cluster.as_owner()).await?;
    }
    for pod in live.pods.iter().filter(|pod| pod.annotations().get(CERTIFICATES) != Some(&hash)) {
        api::annotate(&ctx.client, pod, CERTIFICATES, &hash).await?;
    }
    Ok(())
}

/// Returns the custom listener certificates, keeping each while a broker may need it. An unreadable
/// one falls back to its previous version or the broker certificate.
async fn listener_files(
    ctx: &Context,
    (cluster, live): (&SecuredCluster, &Live),
    old: Option<&Secret>,
    broker_pair: &Issued,
    state: &mut Certificates,
) -> Result<Map, KubeError> {
    let templates = live.sets.iter().filter_map(|set| set.spec.as_ref()?.template.spec.as_ref());
    let args = templates.flat_map(|pod| &pod.containers).flat_map(|c| c.args.iter().flatten());
    let used = args.filter_map(|arg| Some(arg.rsplit_once(&format!("={TLS_DIR}/"))?.1));
    let copy = |file: &str| Some((file.to_owned(), secret_text(old?, file)?.to_owned()));
    let mut files: Map = used.filter_map(copy).collect();
    for listener in &cluster.security.listeners {
        let Some(name) = &listener.certificate_secret else { continue };
        let file = listener_file(&listener.name);
        match pair(ctx, &cluster.namespace, name).await?.and_then(|pair| validate_pair(name, pair))
        {
            Ok(pair) => drop(files.insert(file, combined_pem(&pair))),
            Err(cause) => {
                let text = format!("certificateSecret of listener {}: {cause}", listener.name);
                state.problem.get_or_insert(Health::invalid_spec(text));
                files.entry(file).or_insert_with(|| combined_pem(broker_pair));
            }
        }
    }
    Ok(files)
}

/// Rejects pairs that would prevent a broker from starting.
fn validate_pair(secret: &str, pair: Issued) -> Result<Issued, InvalidPair> {
    let keys = [
        ("ssl.keystore.type", "PEM"),
        ("ssl.keystore.key", &pair.key_pem),
        ("ssl.keystore.certificate.chain", &pair.certificate_pem),
    ];
    let keys = keys.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    Acceptor::new(&keys).map(|_| pair).map_err(|_| InvalidPair::KeyMismatch(secret.to_owned()))
}

fn combined_pem(pair: &Issued) -> String {
    format!("{}\n{}", pair.key_pem.trim_end(), pair.certificate_pem)
}

fn command_config(cluster: &SecuredCluster) -> String {
    if !cluster.security.stage.is_tls() {
        return "security.protocol=PLAINTEXT\n".to_owned();
    }
    format!(
        "security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location={TLS_DIR}/{KEYSTORE}\n\
         ssl.truststore.type=PEM\nssl.truststore.location={TLS_DIR}/{TRUSTED_KEY}\n"
    )
}

fn secret(cluster: &SecuredCluster, files: Map) -> Secret {
    let (labels, name) = (names::labels(&cluster.name), names::keystore(&cluster.name));
    let mut metadata = labels.meta(name, &cluster.namespace, cluster.owner.clone());
    metadata
        .labels
        .get_or_insert_default()
        .extend(holder_labels(&cluster.namespace, &cluster.name));
    let data = files.into_iter().map(|(file, text)| (file, ByteString(text.into_bytes())));
    Secret { metadata, data: Some(data.collect()), ..Default::default() }
}
