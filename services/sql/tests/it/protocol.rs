//! The order of messages, which drivers hide.

use crate::raw::*;
use crate::support::{Cluster, SSL_REQUEST};

/// Sends messages, and compares the responses up to ReadyForQuery.
macro_rules! check {
    ($raw:ident, [$($message:expr),*], $expected:expr) => {
        assert_eq!($raw.exchange(&[$($message),*]).await.join(", "), $expected)
    };
}

async fn connect() -> (Cluster, Raw) {
    let cluster = Cluster::start(|_| {}).await;
    let raw = Raw::connect(&cluster).await;
    (cluster, raw)
}

#[tokio::test]
async fn negotiates_encryption_and_version_and_applies_startup_settings() {
    let cluster = Cluster::start(|_| {}).await;
    let mut raw = Raw::open(&cluster).await;
    for request in [startup(1234 << 16 | 5680, &[]), SSL_REQUEST.to_vec()] {
        raw.send(&[request]).await;
        assert_eq!(raw.receive_byte().await, b'N');
    }
    let parameters = b"user\0ann\0options\0-c timezone=Asia/Tokyo\0application_name\0app\0\0";
    let responses = raw.exchange(&[startup(VERSION_3_0 + 9999, parameters)]).await;
    assert_eq!(responses[..2], ["v 0003000200000000", "R"]);
    for setting in ["TimeZone Asia/Tokyo", "application_name app", "client_encoding UTF8"] {
        assert!(responses.contains(&format!("S {setting}")), "{responses:?}");
    }
    assert_eq!(raw.key.len(), 4 + 32);
    check!(raw, [query("SELECT to_timestamp(0)")], "T, D 1970-01-01 09:00:00+09, C SELECT 1, Z I");

    for (parameters, code) in [
        (&b"user\0ann\0database\0other\0\0"[..], "3D000"),
        (b"user\0ann\0timezone\0Nowhere\0\0", "22023"),
        (b"user\0ann\0client_encoding\0LATIN1\0\0", "55P02"),
        (b"\0", "28000"),
    ] {
        let responses =
            Raw::open(&cluster).await.exchange(&[startup(VERSION_3_0, parameters)]).await;
        assert_eq!(responses.last().unwrap(), &format!("E {code}"));
    }
}

#[tokio::test]
async fn a_simple_query_stops_at_its_first_error() {
    let (_cluster, mut raw) = connect().await;
    check!(raw, [query(" ; ")], "I, Z I");
    check!(raw, [query("SELECT 'ž';\nSELECT x; SELECT 2")], "T, D ž, C SELECT 1, E 42703 20, Z I");
    check!(raw, [message(b'Q', b"SELECT '\xff'\0")], "E 22021, Z I");
    check!(raw, [message(b'F', &[])], "E 0A000, Z I");
    check!(raw, [message(b'?', &[])], "E 08P01");
}

#[tokio::test]
async fn an_error_discards_a_pipeline_up_to_its_sync() {
    let (_cluster, mut raw) = connect().await;
    raw.send(&[run("SELECT 1"), run("SELECT x"), run("SELECT 2"), query("SELECT 3"), sync()]).await;
    check!(raw, [run("SELECT 4"), sync()], "1, 2, D 1, C SELECT 1, E 42703 8, Z I");
    check!(raw, [], "1, 2, D 4, C SELECT 1, Z I");
    check!(raw, [run("SELECT 1; SELECT 2"), sync()], "E 42601, Z I");
    check!(raw, [run(""), message(b'D', b"P\0"), sync()], "1, 2, I, n, Z I");
    check!(raw, [message(b'B', b"\0"), sync()], "E 08P01, Z I");
    check!(raw, [parse("", "SELECT $1::int", &[]), bind("", ""), sync()], "1, E 08P01, Z I");
}

#[tokio::test]
async fn reports_the_status_of_transactions_and_changed_settings() {
    let (_cluster, mut raw) = connect().await;
    check!(
        raw,
        [query("BEGIN; SET TIME ZONE 'Asia/Tokyo'")],
        "C BEGIN, C SET, S TimeZone Asia/Tokyo, Z T"
    );
    check!(raw, [execute("missing", 0), sync()], "E 34000, Z E");
    check!(raw, [query("SELECT 1")], "E 25P02, Z E");
    check!(raw, [run("COMMIT"), sync()], "1, 2, C ROLLBACK, S TimeZone UTC, Z I");
}

#[tokio::test]
async fn portals_are_read_in_parts_and_end_with_their_transaction() {
    let (_cluster, mut raw) = connect().await;
    check!(raw, [parse("s", "SELECT generate_series(1, 3)", &[]), sync()], "1, Z I");
    check!(raw, [bind("a", "s"), execute("a", 1), sync()], "2, D 1, s, Z I");
    check!(raw, [execute("a", 1), sync()], "E 34000, Z I");

    check!(raw, [query("BEGIN")], "C BEGIN, Z T");
    check!(
        raw,
        [bind("a", "s"), bind("b", "s"), execute("a", 2), sync()],
        "2, 2, D 1, D 2, s, Z T"
    );
    check!(raw, [execute("b", 1), execute("a", 2), sync()], "D 1, s, D 3, C SELECT 1, Z T");
    check!(raw, [execute("a", 2), message(b'C', b"Ss\0"), sync()], "C SELECT 0, 3, Z T");
    check!(raw, [execute("b", 1), sync()], "D 2, s, Z T");
    check!(raw, [run("COMMIT"), execute("b", 1), sync()], "1, 2, C COMMIT, E 34000, Z I");
}

#[tokio::test]
async fn a_suspended_portal_does_not_compute_its_whole_result() {
    let (_cluster, mut raw) = connect().await;
    let endless = "SELECT i FROM generate_series(1, 1000000000000) AS i";
    raw.send(&[parse("", endless, &[]), bind("", ""), execute("", 1), message(b'H', &[])]).await;
    for expected in ["1", "2", "D 1", "s"] {
        assert_eq!(raw.receive().await.unwrap(), expected);
    }
    check!(raw, [execute("", 1), sync()], "D 2, s, Z I");
}

#[tokio::test]
async fn statements_last_until_they_are_deallocated_and_are_limited() {
    let (_cluster, mut raw) = connect().await;
    let prepare = |name: &str| parse(name, "BEGIN", &[]);
    check!(raw, [prepare("a"), prepare("a"), sync()], "1, E 42P05, Z I");
    check!(raw, [query("DEALLOCATE a; DEALLOCATE a")], "C DEALLOCATE, E 26000, Z I");
    let many: Vec<_> = (0..1024).map(|index| prepare(&index.to_string())).collect();
    assert_eq!(raw.exchange(&[many.concat(), sync()]).await.len(), 1025);
    check!(raw, [prepare("a"), sync()], "E 53400, Z I");
    check!(raw, [run("DISCARD ALL"), prepare("0"), sync()], "1, 2, C DISCARD ALL, 1, Z I");
}

#[tokio::test]
async fn infers_the_parameters_whose_declared_type_it_lacks() {
    const UNKNOWN: u32 = 705;
    const INET: u32 = 869;
    const JSON: u32 = 114;
    let (_cluster, mut raw) = connect().await;
    let text = "SELECT ($1 + 1)::text || $2 || ($3::jsonb ->> 'a')";
    let describe = message(b'D', b"Ss\0");
    check!(
        raw,
        [parse("s", text, &[UNKNOWN, INET, JSON]), describe, sync()],
        "1, t 0003000000170000036500000072, T, Z I"
    );
    let values: [&[u8]; 3] = [b"1", b"::1", br#"{"a": "b"}"#];
    check!(
        raw,
        [bind_as("", "s", 0, &values), execute("", 0), sync()],
        "2, D 2::1b, C SELECT 1, Z I"
    );
    check!(raw, [bind_as("", "s", 1, &[&[0; 4], b"", b"1"]), sync()], "E 0A000, Z I");
    check!(raw, [bind_as("", "s", 0, &[b"x", b"", b"1"]), sync()], "E 22P02, Z I");
}

#[tokio::test]
async fn a_statement_whose_columns_have_changed_must_be_prepared_again() {
    let (cluster, mut raw) = connect().await;
    cluster.create("t", &[("", r#"{"a": 1}"#)]).await;
    check!(raw, [parse("s", "SELECT * FROM t", &[]), sync()], "1, Z I");
    check!(raw, [query("CREATE SOURCE t (a int)")], "C CREATE TABLE, Z I");
    check!(raw, [bind("", "s"), execute("", 0), sync()], "2, E 0A000 RevalidateCachedQuery, Z I");
}

#[tokio::test]
async fn warns_of_skipped_records() {
    let (cluster, mut raw) = connect().await;
    cluster.create("t", &[("", "{"), ("", r#"{"a": 1}"#)]).await;
    raw.exchange(&[query("CREATE SOURCE t (a int); SET skip_undecodable = on")]).await;
    check!(raw, [query("SELECT a FROM t")], "T, D 1, N 01000, C SELECT 1, Z I");
}

#[tokio::test]
async fn copies_rows_as_text_or_csv() {
    let (_cluster, mut raw) = connect().await;
    let copy = |options| format!("COPY (SELECT 'a,b' AS x, NULL::int AS y) TO STDOUT {options}");
    check!(raw, [query(&copy(""))], "H, d a,b\t\\N, c, C COPY 1, Z I");
    check!(raw, [run(&copy("CSV HEADER")), sync()], "1, 2, H, d x,y, d \"a,b\",, c, C COPY 1, Z I");
    check!(raw, [query("COPY (SELECT x) TO STDOUT")], "E 42703 14, Z I");
    check!(raw, [query("COPY (BEGIN) TO STDOUT")], "E 42601, Z I");
    check!(raw, [query("COPY (SELECT 1; SELECT 2) TO STDOUT")], "E 0A000, Z I");
}

#[tokio::test]
async fn a_subscription_streams_until_its_own_key_cancels_it() {
    let (cluster, mut raw) = connect().await;
    cluster.create("t", &[("a", "1")]).await;
    cancel(&cluster, &raw.key).await;
    raw.send(&[query("COPY (SUBSCRIBE (SELECT _key FROM t) WITH (snapshot = true)) TO STDOUT")])
        .await;
    assert_eq!(raw.receive().await.unwrap(), "H");
    assert_eq!(raw.receive().await.unwrap(), "d insert\ta");

    let mut other_key = raw.key.clone();
    other_key[4] ^= 1;
    cancel(&cluster, &other_key).await;
    cluster.produce("t", &[("b", "2")]).await;
    assert_eq!(raw.receive().await.unwrap(), "d insert\tb");

    cancel(&cluster, &raw.key).await;
    check!(raw, [], "E 57014, Z I");
    check!(raw, [query("SELECT 1")], "T, D 1, C SELECT 1, Z I");
}
