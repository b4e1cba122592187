CREATE TABLE orders (
  id STRING, item STRING,
  event_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR event_time AS event_time - INTERVAL '1' SECOND
)
WITH ($SOURCE, 'topic' = '$INPUT-orders', 'format' = 'json', $TEXT_KEY, 'key.fields' = 'id');

CREATE TABLE payments (
  id STRING, `method` STRING, amount BIGINT,
  event_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR event_time AS event_time - INTERVAL '1' SECOND
)
WITH ($SOURCE, 'topic' = '$INPUT-payments', 'format' = 'json', $TEXT_KEY, 'key.fields' = 'id');

CREATE TABLE results (id STRING, item STRING, `method` STRING, amount BIGINT)
WITH ($SINK, 'key.fields' = 'id');

INSERT INTO results
SELECT o.id, o.item, p.`method`, p.amount
FROM orders o JOIN payments p ON p.id = o.id
  AND p.event_time BETWEEN o.event_time - INTERVAL '10' SECOND AND o.event_time + INTERVAL '10' SECOND;
