//! Values that make odd offsets, and where a source is at its end.

use crate::database::Database;
use crate::worker::{Offsets, Source, with_timeout};

on_both!(number_beyond_offset_range_fails_task, reports_end_after_all_initial_rows);

async fn number_beyond_offset_range_fails_task(db: Database) {
    db.run("CREATE TABLE items (n decimal(20,0) NOT NULL); INSERT INTO items VALUES (1), (9223372036854775808)").await;
    let config = db.config("mode=incrementing; incrementing.column.name=n");
    let error = Source::start(&config).await.failure().await;
    assert!(error.contains("column n does not fit"), "{error}");
}

async fn reports_end_after_all_initial_rows(db: Database) {
    let datetime = db.either("timestamptz", "MOMENT");
    for table in ["a", "b"] {
        db.run(&format!(
            "CREATE TABLE {table} (id SERIAL_KEY, at {datetime} NOT NULL DEFAULT CURRENT_TIMESTAMP(6));
             INSERT INTO {table} (id) VALUES (1), (2), (3)"
        ))
        .await;
    }
    for mode in ["timestamp", "incrementing", "bulk"] {
        let pairs = format!(
            "mode={mode}; timestamp.column.name=at; batch.max.rows=1; poll.interval.ms=3600000"
        );
        let (mut task, mut count) = (Source::start(&db.config(&pairs)).await.task, 0);
        with_timeout(async {
            while !task.at_end() {
                count += task.poll().await.unwrap().len();
            }
        })
        .await;
        assert_eq!(count, 6, "{mode}");
    }
}

#[tokio::test]
async fn mysql_zero_date_sorts_as_null() {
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
