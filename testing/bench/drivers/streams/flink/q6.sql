CREATE TABLE auctions (id BIGINT, seller BIGINT, expires BIGINT)
WITH ($SOURCE, 'topic' = '$INPUT-auctions', 'format' = 'json');

CREATE TABLE bids (auction BIGINT, price BIGINT, `dateTime` BIGINT)
WITH ($SOURCE, 'topic' = '$INPUT-bids', 'format' = 'json');

CREATE VIEW sales AS
SELECT a.id, a.seller, MAX(b.price) AS price
FROM auctions a JOIN bids b ON b.auction = a.id
WHERE b.`dateTime` <= a.expires
GROUP BY a.id, a.seller;

CREATE TABLE results (seller BIGINT, average BIGINT, PRIMARY KEY (seller) NOT ENFORCED)
WITH ($UPSERT_SINK);

INSERT INTO results
SELECT seller, AVG(price)
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY seller ORDER BY id DESC) AS recency FROM sales)
WHERE recency <= 10
GROUP BY seller;
