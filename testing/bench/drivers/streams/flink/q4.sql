CREATE TABLE auctions (id BIGINT, category BIGINT, expires BIGINT)
WITH ($SOURCE, 'topic' = '$INPUT-auctions', 'format' = 'json');

CREATE TABLE bids (auction BIGINT, price BIGINT, `dateTime` BIGINT)
WITH ($SOURCE, 'topic' = '$INPUT-bids', 'format' = 'json');

CREATE VIEW sales AS
SELECT a.id, a.category, MAX(b.price) AS price
FROM auctions a JOIN bids b ON b.auction = a.id
WHERE b.`dateTime` <= a.expires
GROUP BY a.id, a.category;

CREATE TABLE results (category BIGINT, average BIGINT, PRIMARY KEY (category) NOT ENFORCED)
WITH ($UPSERT_SINK);

INSERT INTO results
SELECT category, AVG(price) FROM sales GROUP BY category;
