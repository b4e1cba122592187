//! Tests the client against the acceptor with synthetic tickets. `e2e` covers MIT's KDC and
//! third-party clients.

mod fixture;
mod keytabs;
mod logins;

use fastrand::Rng;

use crate::Name;

fn name(text: &str) -> Name {
    Name::parse(text, Some("HOME")).unwrap()
}

/// A keytab with entries of principal, version, type and key.
fn keytab_file(entries: &[(&str, u32, i16, &[u8])]) -> Vec<u8> {
    let counted = |bytes: &[u8]| [&(bytes.len() as u16).to_be_bytes(), bytes].concat();
    // It begins with a removed entry.
    let mut file = vec![5, 2, 0xff, 0xff, 0xff, 0xfe, 0, 0];
    for (principal, version, kind, key) in entries {
        let Name { components, realm } = name(principal);
        let mut entry = (components.len() as u16).to_be_bytes().to_vec();
        entry.extend([realm].iter().chain(&components).flat_map(|part| counted(part.as_bytes())));
        entry.extend([0, 0, 0, 1, 0, 0, 0, 0, *version as u8]);
        entry.extend([&kind.to_be_bytes()[..], &counted(key), &version.to_be_bytes()].concat());
        file.extend((entry.len() as u32).to_be_bytes().into_iter().chain(entry));
    }
    file
}

/// Randomly changes, inserts or removes a few bytes.
fn corrupt(bytes: &[u8], rng: &mut Rng) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    for _ in 0..rng.usize(1..4) {
        let at = rng.usize(..=bytes.len());
        let end = bytes.len().min(at + rng.usize(..3));
        match rng.u8(..8) {
            0 => bytes.truncate(at),
            1 => drop(bytes.splice(at..end, [0x84, 0x7f, 0xff, 0xff, 0xff])),
            2 => drop(bytes.splice(at..end, [rng.u8(..)])),
            _ => bytes[at..end].iter_mut().for_each(|byte| *byte ^= 1 << rng.u8(..8)),
        }
    }
    bytes
}
