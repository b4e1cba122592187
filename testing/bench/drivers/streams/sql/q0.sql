CREATE SOURCE bids (auction bigint, bidder bigint, price bigint, "dateTime" bigint, extra text)
WITH (topic = '$INPUT-bids');

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'auction') AS
SELECT * FROM bids;
