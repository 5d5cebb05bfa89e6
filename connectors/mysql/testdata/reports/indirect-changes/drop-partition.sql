-- Dropping a partition removes rows without row events.
-- Derived from: https://github.com/MaterializeInc/materialize/issues/25122

-- @no-replica the log lacks the rows
CREATE TABLE orders (id INT PRIMARY KEY) PARTITION BY RANGE (id)
  (PARTITION p0 VALUES LESS THAN (10), PARTITION p1 VALUES LESS THAN (20));
INSERT INTO orders VALUES (1);
-- @start
-- @expect r orders id=1

ALTER TABLE orders DROP PARTITION p0;
-- @warning orders
