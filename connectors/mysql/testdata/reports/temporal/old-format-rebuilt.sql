-- A table in the old format is rebuilt in the new one. Its definition stays the same.
-- Derived from: https://github.com/apache/flink-cdc/issues/1851

-- @only mariadb
-- @global mysql56_temporal_format=OFF
CREATE TABLE t (id INT PRIMARY KEY, a DATETIME, b TIME);
-- @start

INSERT INTO t VALUES (1, '2016-12-21 17:57:16', '-01:02:03');
-- @global mysql56_temporal_format=ON
ALTER TABLE t FORCE;
DELETE FROM t;
-- @expect c t id=1 a=2016-12-21T17:57:16 b=-1h2m3s
-- @expect d t id=1 a=2016-12-21T17:57:16 b=-1h2m3s
