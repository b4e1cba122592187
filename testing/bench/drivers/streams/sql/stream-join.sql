CREATE SOURCE orders (
  item text,
  WATERMARK FOR event_time AS event_time - INTERVAL '1 second'
)
INCLUDE key AS id INCLUDE timestamp AS event_time
WITH (topic = '$INPUT-orders', key.format = 'text');

CREATE SOURCE payments (
  method text, amount bigint,
  WATERMARK FOR event_time AS event_time - INTERVAL '1 second'
)
INCLUDE key AS id INCLUDE timestamp AS event_time
WITH (topic = '$INPUT-payments', key.format = 'text');

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'id') AS
SELECT o.id, o.item, p.method, p.amount
FROM orders o JOIN payments p ON p.id = o.id
  AND p.event_time BETWEEN o.event_time - INTERVAL '10 seconds'
                       AND o.event_time + INTERVAL '10 seconds';
