-- A new column, an order that uses it, and one that the database `reports` rejects.
ALTER TABLE orders ADD COLUMN note text;
INSERT INTO orders (item, price, note) VALUES ('refund', -1, NULL), ('flowers', 12, 'a gift');
