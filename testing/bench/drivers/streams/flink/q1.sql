CREATE TABLE bids (auction BIGINT, bidder BIGINT, price BIGINT, `dateTime` BIGINT, extra STRING)
WITH ($SOURCE, 'topic' = '$INPUT-bids', 'format' = 'json');

CREATE TABLE results (auction BIGINT, bidder BIGINT, price BIGINT, `dateTime` BIGINT, extra STRING)
WITH ($SINK, 'key.fields' = 'auction');

INSERT INTO results
SELECT auction, bidder, price * 908 / 1000, `dateTime`, extra FROM bids;
