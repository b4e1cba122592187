//! Values that make odd offsets, and where a source is at its end.

use crate::database::Database;
use crate::worker::{Offsets, Source, in_time};

on_both!(a_number_beyond_an_offset_fails_the_task, the_end_comes_after_all_rows_of_the_start);

async fn a_number_beyond_an_offset_fails_the_task(db: Database) {
    db.run("CREATE TABLE items (n decimal(20,0) NOT NULL); INSERT INTO items VALUES (1), (9223372036854775808)").await;
    let config = db.config("mode=incrementing; incrementing.column.name=n");
    let failure = Source::start(&config).await.failure().await;
    assert!(failure.contains("column n does not fit"), "{failure}");
}

async fn the_end_comes_after_all_rows_of_the_start(db: Database) {
    let moment = db.either("timestamptz", "MOMENT");
    for table in ["a", "b"] {
        db.run(&format!(
            "CREATE TABLE {table} (id SERIAL_KEY, at {moment} NOT NULL DEFAULT CURRENT_TIMESTAMP(6));
             INSERT INTO {table} (id) VALUES (1), (2), (3)"
        ))
        .await;
    }
    for mode in ["timestamp", "incrementing", "bulk"] {
        let pairs = format!(
            "mode={mode}; timestamp.column.name=at; batch.max.rows=1; poll.interval.ms=3600000"
        );
        let (mut task, mut count) = (Source::start(&db.config(&pairs)).await.task, 0);
        in_time(async {
            while !task.at_end() {
                count += task.poll().await.unwrap().len();
            }
        })
        .await;
        assert_eq!(count, 6, "{mode}");
    }
}

#[tokio::test]
async fn mysqls_zero_date_is_ordered_as_null() {
    let db = Database::mysql().await;
    db.run(
        "CREATE TABLE items (id int, modified datetime, created datetime NOT NULL);
         INSERT INTO items VALUES (3, '0000-00-00', '2024-01-01'), (1, '2020-01-01', '2019-01-01'), (2, '2021-01-01', '2019-01-01')",
    )
    .await;
    let config =
        db.config("mode=timestamp; timestamp.column.name=modified,created; batch.max.rows=1");
    let first = Source::start(&config).await.take(1).await;
    assert_eq!(Source::resume(&config, Offsets::after(&first)).await.ids(2).await, [2, 3]);
}
