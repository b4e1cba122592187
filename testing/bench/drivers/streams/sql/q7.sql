CREATE SOURCE bids (
  auction bigint, bidder bigint, price bigint, "dateTime" bigint, extra text,
  WATERMARK FOR event_time AS event_time - INTERVAL '1 second'
)
INCLUDE timestamp AS event_time
WITH (topic = '$INPUT-bids');

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'start') AS
SELECT DISTINCT ON (window_start) window_start AS start, auction, bidder, price, "dateTime", extra
FROM TUMBLE(bids, event_time, INTERVAL '10 seconds')
ORDER BY window_start, price DESC, auction DESC, "dateTime";
