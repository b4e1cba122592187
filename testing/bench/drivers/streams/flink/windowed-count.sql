CREATE TABLE clicks (
  user_id STRING, status BIGINT,
  event_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR event_time AS event_time - INTERVAL '1' SECOND
)
WITH ($SOURCE, 'topic' = '$INPUT-clicks', 'format' = 'json', $TEXT_KEY, 'key.fields' = 'user_id');

CREATE TABLE results (user_id STRING, `start` TIMESTAMP_LTZ(3), `count` BIGINT)
WITH ($SINK, 'key.fields' = 'user_id;start');

INSERT INTO results
SELECT user_id, window_start, COUNT(*)
FROM TUMBLE(TABLE clicks, DESCRIPTOR(event_time), INTERVAL '10' SECOND)
WHERE status = 200
GROUP BY user_id, window_start, window_end;
