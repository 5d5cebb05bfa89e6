-- One statement adds a column and partitions while the connector is behind.
-- Derived from: https://github.com/zendesk/maxwell/issues/1764

CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
-- @stop
ALTER TABLE t ADD w INT FIRST PARTITION BY KEY (id) PARTITIONS 2;
INSERT INTO t VALUES (3, 2, 2);
ALTER TABLE t DROP w REMOVE PARTITIONING;
-- @start
-- @expect c t w=3 id=2 v=2
