CREATE SOURCE bids (
  auction bigint,
  WATERMARK FOR event_time AS event_time - INTERVAL '1 second'
)
INCLUDE timestamp AS event_time
WITH (topic = '$INPUT-bids');

CREATE VIEW counts AS
SELECT window_start, auction, count(*) AS total
FROM HOP(bids, event_time, INTERVAL '2 seconds', INTERVAL '10 seconds')
GROUP BY window_start, auction;

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'start') AS
SELECT DISTINCT ON (window_start) window_start AS start, auction, total AS count
FROM counts
ORDER BY window_start, total DESC, auction DESC;
