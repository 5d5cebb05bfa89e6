-- Truncating a partition removes some rows. It is no truncation of the table.
-- Derived from: https://github.com/MaterializeInc/materialize/issues/25122

-- @no-replica the log lacks the rows
-- @config skipped.operations=none
CREATE TABLE orders (id INT PRIMARY KEY) PARTITION BY RANGE (id)
  (PARTITION p0 VALUES LESS THAN (10), PARTITION p1 VALUES LESS THAN (20));
INSERT INTO orders VALUES (1);
-- @start
-- @expect r orders id=1

ALTER TABLE orders TRUNCATE PARTITION p0;
-- @warning orders
