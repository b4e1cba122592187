CREATE TABLE bids (auction BIGINT, price BIGINT)
WITH ($SOURCE, 'topic' = '$INPUT-bids', 'format' = 'json');

CREATE TABLE results (auction BIGINT, price BIGINT)
WITH ($SINK, 'key.fields' = 'auction');

INSERT INTO results
SELECT auction, price FROM bids WHERE MOD(auction, 123) = 0;
