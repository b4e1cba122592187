CREATE SOURCE auctions (id bigint, seller bigint, expires bigint)
WITH (topic = '$INPUT-auctions');

CREATE SOURCE bids (auction bigint, price bigint, "dateTime" bigint)
WITH (topic = '$INPUT-bids');

CREATE VIEW sales AS
SELECT a.id, a.seller, max(b.price) AS price
FROM auctions a JOIN bids b ON b.auction = a.id
WHERE b."dateTime" <= a.expires
GROUP BY a.id, a.seller;

CREATE VIEW ranked AS
SELECT seller, price, row_number() OVER (PARTITION BY seller ORDER BY id DESC) AS recency
FROM sales;

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'seller') AS
SELECT seller, sum(price)::bigint / count(*) AS average
FROM ranked
WHERE recency <= 10
GROUP BY seller;
