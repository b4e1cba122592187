CREATE SOURCE bids (auction bigint, price bigint)
WITH (topic = '$INPUT-bids');

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'auction') AS
SELECT auction, price FROM bids WHERE auction % 123 = 0;
