//! Windowed keys in topics.

use super::*;
use crate::{Format, Serde, Window};
use bytes::Bytes;

#[test]
fn windowed_keys_keep_end_time_and_match_kafka_encoding() {
    let text = || Format::from(Serde::String);
    for (windows, format, window) in [
        (
            Windows::from(TimeWindows::tumbling(ms(10)).unwrap()),
            Format::time_windowed(text(), 10),
            (10, 20),
        ),
        (SessionWindows::new(ms(10)).unwrap().into(), Format::session_windowed(text()), (12, 12)),
    ] {
        let builder = StreamsBuilder::new();
        let counts =
            builder.stream::<Bytes, String>("in").group_by_key("g").windowed_by(windows).count("c");
        let regrouped = counts.group_by("again", |key, count| (key, count)).count("rows");
        regrouped.to_stream().map(|key, rows| (key, rows)).to_table("t").to_stream().to("keys");
        show(
            &builder.stream_with::<_, i64>("keys", format.clone(), i64::format()).to_table("read"),
        );
        let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
        pipe(&mut driver, &["k=a@12"]);
        let key = Window { start_ms: window.0, end_ms: window.1 }.with_key(Value::text("k"));
        assert_eq!(driver.written("keys")[0].key, format.write(&key).unwrap());
        assert_eq!(written(&driver, "out"), [format!("k[{},{}]=1@12", window.0, window.1)]);
    }
}

#[test]
fn sessions_use_kafka_changelog_keys_and_expire() {
    let builder = concatenation(SessionWindows::new(ms(5)).unwrap(), EmitStrategy::OnWindowClose);
    let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
    pipe(&mut driver, &["k=a@1", "k=b@2", "l=c@5000", "l=d@5001"]);
    let key = b"k\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x01";
    let changes =
        driver.written("test-r-changelog").iter().filter(|r| r.key.as_deref() == Some(key));
    assert_eq!(changes.map(|r| r.value.as_deref()).collect::<Vec<_>>(), [Some(&b"ab"[..]), None]);
    assert_eq!(
        (driver.rows("r", 9).unwrap().len(), driver.rows("r-by-time", 9).unwrap().len()),
        (1, 1)
    );
}
