CREATE SOURCE auctions (id bigint, category bigint, expires bigint)
WITH (topic = '$INPUT-auctions');

CREATE SOURCE bids (auction bigint, price bigint, "dateTime" bigint)
WITH (topic = '$INPUT-bids');

CREATE VIEW sales AS
SELECT a.id, a.category, max(b.price) AS price
FROM auctions a JOIN bids b ON b.auction = a.id
WHERE b."dateTime" <= a.expires
GROUP BY a.id, a.category;

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'category') AS
SELECT category, sum(price)::bigint / count(*) AS average FROM sales GROUP BY category;
