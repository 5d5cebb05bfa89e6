-- An update moves a row to another partition.
-- Derived from: https://github.com/zendesk/maxwell/issues/387

CREATE TABLE t (id INT PRIMARY KEY, v INT) PARTITION BY LIST (id) (PARTITION a VALUES IN (1, 2), PARTITION b VALUES IN (3));
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
UPDATE t SET id = 3;
-- @expect d t id=1 v=1
-- @expect c t id=3 v=1
-- @replay
