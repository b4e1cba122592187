CREATE TABLE bids (
  auction BIGINT, bidder BIGINT, price BIGINT, `dateTime` BIGINT, extra STRING,
  event_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR event_time AS event_time - INTERVAL '1' SECOND
)
WITH ($SOURCE, 'topic' = '$INPUT-bids', 'format' = 'json');

CREATE TABLE results (`start` TIMESTAMP_LTZ(3), auction BIGINT, bidder BIGINT, price BIGINT, `dateTime` BIGINT, extra STRING)
WITH ($SINK, 'key.fields' = 'start');

INSERT INTO results
SELECT window_start, auction, bidder, price, `dateTime`, extra
FROM (
  SELECT *, ROW_NUMBER() OVER (
    PARTITION BY window_start, window_end ORDER BY price DESC, auction DESC, `dateTime`
  ) AS place
  FROM TUMBLE(TABLE bids, DESCRIPTOR(event_time), INTERVAL '10' SECOND)
)
WHERE place = 1;
