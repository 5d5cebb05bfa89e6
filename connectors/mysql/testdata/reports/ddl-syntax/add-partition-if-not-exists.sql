-- A partition is added on a condition.
-- Report: https://github.com/zendesk/maxwell/issues/1741

-- @only mariadb
CREATE TABLE orders (id INT PRIMARY KEY) PARTITION BY RANGE (id)
  (PARTITION p0 VALUES LESS THAN (10), PARTITION p1 VALUES LESS THAN (20));
-- @start

ALTER TABLE orders ADD PARTITION IF NOT EXISTS (PARTITION p2 VALUES LESS THAN (30));
INSERT INTO orders VALUES (25);
-- @expect c orders id=25
