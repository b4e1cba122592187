CREATE SOURCE persons (
  id bigint, name text,
  WATERMARK FOR event_time AS event_time - INTERVAL '1 second'
)
INCLUDE timestamp AS event_time
WITH (topic = '$INPUT-persons');

CREATE SOURCE auctions (
  seller bigint,
  WATERMARK FOR event_time AS event_time - INTERVAL '1 second'
)
INCLUDE timestamp AS event_time
WITH (topic = '$INPUT-auctions');

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'id') AS
SELECT p.id, p.name, p.window_start AS start
FROM TUMBLE(persons, event_time, INTERVAL '10 seconds') AS p
JOIN TUMBLE(auctions, event_time, INTERVAL '10 seconds') AS a
  ON a.seller = p.id AND a.window_start = p.window_start;
