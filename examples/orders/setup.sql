-- A user and two databases, each with a table. For psql, as a superuser.
CREATE ROLE example LOGIN PASSWORD 'example';
CREATE DATABASE shop OWNER example;
CREATE DATABASE reports OWNER example;

\connect shop
SET ROLE example;
CREATE TABLE orders (id serial PRIMARY KEY, item text NOT NULL, price numeric(9,2), card text);

-- This table has no card column and rejects negative prices.
\connect reports
SET ROLE example;
CREATE TABLE orders (id integer PRIMARY KEY, item text NOT NULL, price numeric(9,2) CHECK (price >= 0));
