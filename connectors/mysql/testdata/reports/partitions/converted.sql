-- A partition becomes a table.
-- Derived from: https://github.com/zendesk/maxwell/issues/1764

-- @only mariadb
-- @no-replica the log lacks the rows
CREATE TABLE t (id INT PRIMARY KEY, v INT) PARTITION BY LIST (id) (PARTITION a VALUES IN (1, 2), PARTITION b VALUES IN (3));
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
ALTER TABLE t CONVERT PARTITION a TO TABLE u;
UPDATE u SET v = 2;
-- @expect u u id=1 v=2
-- @warning shop.t
