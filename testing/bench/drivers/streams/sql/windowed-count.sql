CREATE SOURCE clicks (
  status bigint,
  WATERMARK FOR event_time AS event_time - INTERVAL '1 second'
)
INCLUDE key AS user_id INCLUDE timestamp AS event_time
WITH (topic = '$INPUT-clicks', key.format = 'text');

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'user_id, start') AS
SELECT user_id, window_start AS start, count(*) AS count
FROM TUMBLE(clicks, event_time, INTERVAL '10 seconds')
WHERE status = 200
GROUP BY user_id, window_start;
