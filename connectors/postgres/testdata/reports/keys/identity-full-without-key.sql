-- The changes of a table with REPLICA IDENTITY FULL and no primary key were discarded.
-- Report: https://github.com/debezium/debezium/pull/717

-- @show key
CREATE TABLE t (v int);
ALTER TABLE t REPLICA IDENTITY FULL;
-- @start
INSERT INTO t VALUES (1), (1);
UPDATE t SET v = 2 WHERE ctid = '(0,1)';
DELETE FROM t WHERE v = 1;
-- @expect 2 times c t [null] v=1
-- @expect u t [null] v=2
-- @expect d t [null] v=1
