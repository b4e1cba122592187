CREATE TABLE persons (id BIGINT, name STRING, city STRING, state STRING)
WITH ($SOURCE, 'topic' = '$INPUT-persons', 'format' = 'json');

CREATE TABLE auctions (id BIGINT, seller BIGINT, category BIGINT)
WITH ($SOURCE, 'topic' = '$INPUT-auctions', 'format' = 'json');

CREATE TABLE results (seller BIGINT, name STRING, city STRING, state STRING, id BIGINT)
WITH ($SINK, 'key.fields' = 'seller');

INSERT INTO results
SELECT a.seller, p.name, p.city, p.state, a.id
FROM auctions a JOIN persons p ON p.id = a.seller
WHERE a.category = 10 AND p.state IN ('OR', 'ID', 'CA');
