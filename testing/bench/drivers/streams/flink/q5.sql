CREATE TABLE bids (
  auction BIGINT,
  event_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR event_time AS event_time - INTERVAL '1' SECOND
)
WITH ($SOURCE, 'topic' = '$INPUT-bids', 'format' = 'json');

CREATE VIEW counts AS
SELECT window_start, window_end, auction, COUNT(*) AS total
FROM HOP(TABLE bids, DESCRIPTOR(event_time), INTERVAL '2' SECOND, INTERVAL '10' SECOND)
GROUP BY window_start, window_end, auction;

CREATE TABLE results (`start` TIMESTAMP_LTZ(3), auction BIGINT, `count` BIGINT)
WITH ($SINK, 'key.fields' = 'start');

INSERT INTO results
SELECT window_start, auction, total
FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY total DESC, auction DESC) AS place
  FROM counts
)
WHERE place = 1;
