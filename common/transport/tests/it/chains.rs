//! Certificate chains that are outside the profile of the public web.

use rcgen::ExtendedKeyUsagePurpose as Purpose;
use rcgen::GeneralSubtree::{self, DnsName, IpAddress};
use rcgen::{
    BasicConstraints, CertificateParams, CustomExtension, DistinguishedName, DnType, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, NameConstraints, date_time_ymd,
};

use crate::certificates::Certified;
use crate::pair::{handshake, mutual, ssl};

const ROOT: usize = 0;
const MIDDLE: usize = 1;
const PEER: usize = 2;

type Edit = fn(&mut CertificateParams);

fn authority(name: &str) -> CertificateParams {
    let mut params = CertificateParams::new(["localhost", "10.0.0.1"].map(str::to_owned)).unwrap();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::OrganizationName, "Shop");
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
}

/// Issues a chain of three. The peer has `CA:true`, so webpki alone never accepts it.
fn chain(edited: usize, edit: Edit) -> Certified {
    let mut params = ["root", "middle", "peer"].map(authority);
    edit(&mut params[edited]);
    issue_chain(&params)
}

fn issue_chain(params: &[CertificateParams; 3]) -> Certified {
    let keys = [(); 3].map(|()| KeyPair::generate().unwrap());
    let issue = |at: usize, by: usize| {
        params[at].signed_by(&keys[at], &Issuer::from_params(&params[by], &keys[by])).unwrap().pem()
    };
    Certified {
        certificate_pem: issue(PEER, MIDDLE) + &issue(MIDDLE, ROOT),
        key_pem: keys[PEER].serialize_pem(),
        trusted_pem: issue(ROOT, ROOT),
    }
}

async fn connects(peer: &Certified) -> bool {
    handshake(&ssl(peer.inline()), &mutual(peer.inline())).await.is_ok()
}

fn critical(params: &mut CertificateParams, id: u64, der: &[u8]) {
    let mut extension = CustomExtension::from_oid_content(&[2, 5, 29, id], der.to_vec());
    extension.set_criticality(true);
    params.custom_extensions.push(extension);
}

fn permit(params: &mut CertificateParams, subtree: GeneralSubtree) {
    params.name_constraints =
        Some(NameConstraints { permitted_subtrees: vec![subtree], excluded_subtrees: Vec::new() });
}

const PERMITTED: u8 = 0xa0;
const EXCLUDED: u8 = 0xa1;

/// Adds a name constraint on the organization.
fn constrain(params: &mut CertificateParams, list: u8, organization: &[u8; 4]) {
    let attribute = [&[6, 3, 85, 4, 10, 0x13, 4][..], organization].concat();
    let wrap = |der: Vec<u8>, tag| [vec![tag, der.len() as u8], der].concat();
    let der = [0x30, 0x31, 0x30, 0xa4, 0x30, list, 0x30].into_iter().fold(attribute, wrap);
    critical(params, 30, &der);
}

#[tokio::test]
async fn accepts_private_certificates() {
    let cases: &[(usize, Edit)] = &[
        (PEER, |_| {}),
        (PEER, |p| p.extended_key_usages = vec![Purpose::Any]),
        (PEER, |p| critical(p, 32, &[0x30, 6, 0x30, 4, 6, 2, 42, 3])),
        (MIDDLE, |p| p.is_ca = IsCa::Ca(BasicConstraints::Constrained(0))),
        (MIDDLE, |p| constrain(p, PERMITTED, b"SHOP")),
        (MIDDLE, |p| constrain(p, EXCLUDED, b"bank")),
        (ROOT, |p| permit(p, DnsName("localhost".into()))),
        (ROOT, |p| permit(p, IpAddress("10.0.0.0/8".parse().unwrap()))),
    ];
    for (row, (edited, edit)) in cases.iter().enumerate() {
        assert!(connects(&chain(*edited, *edit)).await, "row {row}");
    }
}

#[tokio::test]
async fn enforces_every_restriction() {
    let cases: &[(usize, Edit)] = &[
        (PEER, |p| p.not_after = date_time_ymd(2001, 1, 1)),
        (PEER, |p| p.extended_key_usages = vec![Purpose::ServerAuth]),
        (PEER, |p| p.extended_key_usages = vec![Purpose::ClientAuth]),
        (PEER, |p| p.key_usages = vec![KeyUsagePurpose::KeyCertSign]),
        (PEER, |p| p.subject_alt_names.clear()),
        (PEER, |p| critical(p, 99, &[5, 0])),
        (MIDDLE, |p| p.not_after = date_time_ymd(2001, 1, 1)),
        (MIDDLE, |p| p.is_ca = IsCa::NoCa),
        (MIDDLE, |p| p.key_usages = vec![KeyUsagePurpose::DigitalSignature]),
        (MIDDLE, |p| p.extended_key_usages = vec![Purpose::CodeSigning]),
        (MIDDLE, |p| critical(p, 36, &[0x30, 3, 0x80, 1, 0])),
        (MIDDLE, |p| constrain(p, PERMITTED, b"bank")),
        (MIDDLE, |p| constrain(p, EXCLUDED, b"SHOP")),
        // An empty permitted list precedes the excluded one.
        (MIDDLE, |p| critical(p, 30, b"\x30\x11\xa0\x00\xa1\x0d\x30\x0b\x82\x09localhost")),
        // The only permitted directory name is malformed.
        (MIDDLE, |p| critical(p, 30, &[0x30, 8, PERMITTED, 6, 0x30, 4, 0xa4, 2, 0x31, 0])),
        (ROOT, |p| constrain(p, PERMITTED, b"bank")),
        (ROOT, |p| p.is_ca = IsCa::Ca(BasicConstraints::Constrained(0))),
        (ROOT, |p| permit(p, DnsName("host".into()))),
        (ROOT, |p| permit(p, IpAddress("11.0.0.0/8".parse().unwrap()))),
    ];
    for (row, (edited, edit)) in cases.iter().enumerate() {
        assert!(!connects(&chain(*edited, *edit)).await, "row {row}");
    }
}

#[tokio::test]
async fn rejects_issuer_with_the_right_name_and_another_key() {
    let [own, other] = [(); 2].map(|()| chain(PEER, |_| {}));
    let middle_at = |chain: &Certified| chain.certificate_pem.rfind("-----BEGIN").unwrap();
    let spliced = Certified {
        certificate_pem: own.certificate_pem[..middle_at(&own)].to_owned()
            + &other.certificate_pem[middle_at(&other)..],
        key_pem: own.key_pem.clone(),
        trusted_pem: other.trusted_pem.clone(),
    };
    assert!(!connects(&spliced).await);
    assert!(!connects(&Certified { trusted_pem: other.trusted_pem, ..own }).await);
}

#[tokio::test]
async fn constrains_a_common_name_that_serves_as_the_host() {
    for constrained in [ROOT, MIDDLE] {
        for (domain, expected) in [("localhost", true), ("shop.example", false)] {
            let mut params = ["root", "middle", "localhost"].map(authority);
            params[MIDDLE].subject_alt_names.clear();
            params[PEER].subject_alt_names.clear();
            params[PEER].is_ca = IsCa::ExplicitNoCa;
            permit(&mut params[constrained], DnsName(domain.into()));
            assert_eq!(connects(&issue_chain(&params)).await, expected, "{constrained}: {domain}");
        }
    }
}
