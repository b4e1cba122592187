use super::{Rng, corrupt, keytab_file, name};
use crate::encoding::{Value, fields, integer, octets};
use crate::key::{Key, Usage};
use crate::{KerberosError, Keytab};

#[test]
fn selects_newest_and_strongest_key() {
    let file = keytab_file(&[
        ("a/h", 255, 18, &[1; 32]),
        ("a/h", 256, 17, &[2; 16]),
        ("a/h", 256, 18, &[3; 32]),
        ("a/h", 257, 20, &[4; 32]),
        ("a", 300, 18, &[5; 32]),
        ("new", 1, 20, &[6; 32]),
    ]);
    let keytab = Keytab::parse(&file, name("a/h")).unwrap();
    assert_eq!(keytab.newest().unwrap().encode(), Key::new(18, &[3; 32]).unwrap().encode());
    assert!(!format!("{keytab:?}").contains("3, 3"));
    let error = |principal| Keytab::parse(&file, name(principal)).unwrap_err().to_string();
    assert_eq!(error("a/h@AWAY"), "the keytab has no key of a/h@AWAY");
    assert!(error("new").contains("aes256-cts-hmac-sha384-192 (20) is not supported"));
}

#[test]
fn keytab_round_trips_and_corruption_is_handled() {
    for seed in 0..3000 {
        let rng = &mut Rng::with_seed(seed);
        let key: Vec<u8> = (0..16).map(|_| rng.u8(..)).collect();
        let version = rng.u32(2..);
        let mut entries =
            [("a/h", version, 17, &key[..]), ("a/h", 1, 18, &[0; 32]), ("b", version, 23, &key)];
        rng.shuffle(&mut entries);
        let file = keytab_file(&entries);
        let read = Keytab::parse(&file, name("a/h")).unwrap();
        assert!(read.newest().unwrap().encode().ends_with(&key), "seed {seed}");
        if let Ok(keytab) = Keytab::parse(&corrupt(&file, rng), name("a/h")) {
            assert!(keytab.newest().unwrap().checksum(Usage::Ticket, b"").is_ok(), "seed {seed}");
        }
    }
}

#[test]
fn tries_all_keys_with_same_version() {
    let file = keytab_file(&[("a/h", 1, 18, &[1; 32]), ("a/h", 1, 18, &[2; 32])]);
    let keytab = Keytab::parse(&file, name("a/h")).unwrap();
    for (byte, opens) in [(1, true), (2, true), (3, false)] {
        let sealed =
            Key::new(18, &[byte; 32]).unwrap().encrypt_data(Usage::Ticket, b"ticket").unwrap();
        assert_eq!(
            keytab.decrypt_data(Usage::Ticket, Value::first(&sealed).unwrap()).is_ok(),
            opens
        );
    }
}

#[test]
fn rejects_invalid_ciphertext_of_any_length() {
    for key in [Key::random(17).unwrap(), Key::random(18).unwrap()] {
        for length in 0..80 {
            let data = fields(&[(2, octets(&vec![7; length]))]);
            let opened = key.decrypt_data(Usage::Ticket, Value::first(&data).unwrap());
            assert_eq!(opened, Err(KerberosError::Integrity));
        }
    }
}

#[test]
fn integers_use_minimal_encoding() {
    for (value, length) in
        [(0, 1), (127, 1), (128, 2), (-128, 1), (-129, 2), (0x8003, 3), (i64::MIN, 8)]
    {
        let bytes = integer(value);
        assert_eq!((Value::first(&bytes).unwrap().integer(), bytes.len() - 2), (Ok(value), length));
    }
}
