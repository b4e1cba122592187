//! TLS handshakes and peer verification.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use transport::ClientSecurity;
use transport::tls::Acceptor;

use crate::certificates::{Authority, with};
use crate::pair::{in_time, meet, mutual, refusal, sockets, ssl};

#[tokio::test]
async fn certificate_identifies_client_in_both_tls_versions() {
    let (ours, foreign) = (Authority::new("ours"), Authority::new("foreign"));
    for version in ["TLSv1.2", "TLSv1.3"] {
        let keys = [
            ("ssl.enabled.protocols", version),
            ("ssl.principal.mapping.rules", "RULE:CN=(.*)/$1/U"),
        ];
        let server = mutual(with(ours.server("broker").inline(), &keys));
        assert_eq!(meet(&ssl(ours.client("ann").inline()), &server).await.unwrap(), "User:ANN");
        for (client, cause) in [
            (ours.trust(), "requires a client certificate"),
            (ours.expired("ann").inline(), "has expired"),
            (foreign.client("ann").trusting(&ours).inline(), "does not trust the CA"),
            (
                Authority::new("ours").client("ann").trusting(&ours).inline(),
                "rejected the client's",
            ),
            (foreign.trust(), "not signed by a CA in the trust store"),
        ] {
            let refusal = refusal(&ssl(client), &server).await;
            assert!(refusal.contains(cause), "{version}: {refusal}");
        }
    }
}

#[tokio::test]
async fn a_certificate_and_tls_itself_can_be_optional() {
    let authority = Authority::new("ours");
    let keys = [("ssl.client.auth", "requested"), ("ssl.allow.plaintext", "true")];
    let server = Acceptor::new(&with(authority.server("broker").inline(), &keys)).unwrap();
    assert_eq!(meet(&ssl(authority.client("a").inline()), &server).await.unwrap(), "User:CN=a");
    assert_eq!(meet(&ssl(authority.trust()), &server).await.unwrap(), "");
    assert_eq!(meet(&ClientSecurity::default(), &server).await.unwrap(), "");
    let (mut near, far) = sockets().await;
    near.write_all(&[0; 16]).await.unwrap();
    assert!(in_time(mutual(authority.server("broker").inline()).accept(far)).await.is_err());
}

#[tokio::test]
async fn the_host_is_checked_unless_the_algorithm_is_empty() {
    let authority = Authority::new("ours");
    let at = |name, hosts| Acceptor::new(&authority.server_at(name, hosts).inline()).unwrap();
    let (client, elsewhere) = (ssl(authority.trust()), at("localhost", &["elsewhere"]));
    assert!(refusal(&client, &elsewhere).await.contains("not valid for name \"localhost\""));
    meet(&client, &at("localhost", &[])).await.unwrap();
    refusal(&client, &at("elsewhere", &[])).await;
    let unchecked = ssl(with(authority.trust(), &[("ssl.endpoint.identification.algorithm", "")]));
    meet(&unchecked, &elsewhere).await.unwrap();
    let expired = Acceptor::new(&authority.expired("broker").inline()).unwrap();
    assert!(refusal(&unchecked, &expired).await.contains("expired"));
    refusal(&ssl(transport::Properties::new()), &at("broker", &["localhost"])).await;
}

#[tokio::test]
async fn cipher_suites_have_javas_names() {
    let authority = Authority::new("ours");
    let suites = |names| with(authority.server("a").inline(), &[("ssl.cipher.suites", names)]);
    let server = Acceptor::new(&suites("TLS_RSA_WITH_NULL_MD5, TLS_AES_256_GCM_SHA384")).unwrap();
    meet(&ssl(authority.trust()), &server).await.unwrap();
    refusal(&ssl(suites("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")), &server).await;
    let unknown = Acceptor::new(&suites("TLS_RSA_WITH_NULL_MD5")).unwrap_err();
    assert_eq!(unknown.key(), "ssl.cipher.suites");
}

#[tokio::test]
async fn changed_files_are_used_and_broken_ones_are_not() {
    let (old, new, folder) =
        (Authority::new("old"), Authority::new("new"), tempfile::tempdir().unwrap());
    let (here, there) = (folder.path().join("client"), folder.path().join("server"));
    let (client, server) =
        (ssl(old.client("a").files(&here)), mutual(old.server("b").files(&there)));
    assert_eq!(meet(&client, &server).await.unwrap(), "User:CN=a");
    new.client("renewed").files(&here);
    new.server("b").files(&there);
    tokio::time::sleep(Duration::from_millis(1100)).await;
    assert_eq!(meet(&client, &server).await.unwrap(), "User:CN=renewed");
    std::fs::write(there.join("keystore.pem"), "broken").unwrap();
    std::fs::remove_file(here.join("truststore.pem")).unwrap();
    tokio::time::sleep(Duration::from_millis(1100)).await;
    assert_eq!(meet(&client, &server).await.unwrap(), "User:CN=renewed");
}

#[tokio::test]
async fn large_transfers_arrive_intact() {
    let (authority, (near, far)) = (Authority::new("ours"), sockets().await);
    let sent: Vec<u8> = (0..=250).cycle().take(3_000_000).collect();
    let send = async {
        let mut stream = ssl(authority.trust()).secure(near, "127.0.0.1").await.unwrap().stream;
        stream.write_all(&sent).await.unwrap();
        stream.shutdown().await.unwrap();
    };
    let receive = async {
        let server = Acceptor::new(&authority.server("broker").inline()).unwrap();
        let (mut stream, mut all) = (server.accept(far).await.unwrap().stream, Vec::new());
        assert!(stream.as_plain().is_none());
        stream.read_to_end(&mut all).await.unwrap();
        all
    };
    assert!(in_time(async { tokio::join!(send, receive) }).await.1 == sent);
}
