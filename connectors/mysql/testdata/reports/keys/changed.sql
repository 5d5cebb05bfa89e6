-- An update changes the primary key. The old key must be deleted.
-- Report: https://github.com/estuary/connectors/pull/2185

-- @show tombstones
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

UPDATE t SET id = 2;
-- @expect d t id=1 v=1
-- @expect tombstone id=1
-- @expect c t id=2 v=1
-- @replay
