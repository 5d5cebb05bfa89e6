-- The old key of an update has nulls for the other columns. Taking unchanged values from it would erase them.
-- Report: https://github.com/xtdb/xtdb/issues/5542

CREATE TABLE t (id int PRIMARY KEY, big text);
ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
INSERT INTO t VALUES (1, repeat('x', 9000));
-- @start
UPDATE t SET id = 2;
-- @expect r t id=1 big='xxx...
-- @expect d t id=1 big=null
-- @expect c t id=2 big='xxx...
