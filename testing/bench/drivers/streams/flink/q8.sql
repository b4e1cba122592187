CREATE TABLE persons (
  id BIGINT, name STRING,
  event_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR event_time AS event_time - INTERVAL '1' SECOND
)
WITH ($SOURCE, 'topic' = '$INPUT-persons', 'format' = 'json');

CREATE TABLE auctions (
  seller BIGINT,
  event_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR event_time AS event_time - INTERVAL '1' SECOND
)
WITH ($SOURCE, 'topic' = '$INPUT-auctions', 'format' = 'json');

CREATE TABLE results (id BIGINT, name STRING, `start` TIMESTAMP_LTZ(3))
WITH ($SINK, 'key.fields' = 'id');

INSERT INTO results
SELECT p.id, p.name, p.window_start
FROM (SELECT * FROM TUMBLE(TABLE persons, DESCRIPTOR(event_time), INTERVAL '10' SECOND)) p
JOIN (SELECT * FROM TUMBLE(TABLE auctions, DESCRIPTOR(event_time), INTERVAL '10' SECOND)) a
  ON a.seller = p.id AND a.window_start = p.window_start AND a.window_end = p.window_end;
