-- After an update of the primary key, the target had both the old row and the new one.
-- Report: https://github.com/cockroachdb/replicator/issues/1057

-- @show tombstones
CREATE TABLE t (id int PRIMARY KEY, v text);
INSERT INTO t VALUES (2, 'Bob');
-- @start
UPDATE t SET id = 20;
-- @expect r t id=2 v='Bob'
-- @expect d t id=2 v=null
-- @expect tombstone id=2
-- @expect c t id=20 v='Bob'
