-- A captured table exchanges its rows with a partition of a table that is not captured.
-- Derived from: https://github.com/MaterializeInc/materialize/issues/25122

-- @no-replica the log lacks the rows
-- @config table.include.list=shop.staging
CREATE TABLE orders (id INT PRIMARY KEY) PARTITION BY RANGE (id)
  (PARTITION p0 VALUES LESS THAN (10), PARTITION p1 VALUES LESS THAN (20));
CREATE TABLE staging (id INT PRIMARY KEY);
INSERT INTO orders VALUES (1);
-- @start

ALTER TABLE orders EXCHANGE PARTITION p0 WITH TABLE staging;
-- @warning staging
