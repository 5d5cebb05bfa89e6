-- A table whose replica identity is a unique index, and that has no primary key, could not be replicated.
-- Report: https://github.com/spiceai/spiceai/issues/11930

-- @show key
CREATE TABLE t (v int, code text NOT NULL UNIQUE);
ALTER TABLE t REPLICA IDENTITY USING INDEX t_code_key;
INSERT INTO t VALUES (1, 'a');
-- @start
UPDATE t SET v = 2;
DELETE FROM t;
-- @expect r t [code='a'] v=1 code='a'
-- @expect u t [code='a'] v=2 code='a'
-- @expect d t [code='a'] v=null code='a'
