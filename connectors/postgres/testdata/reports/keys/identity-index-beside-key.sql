-- If the replica identity is another index than the primary key, a delete does not have the primary key.
-- Derived from: https://github.com/spiceai/spiceai/issues/11930

-- @show key
CREATE TABLE t (id int PRIMARY KEY, code text NOT NULL UNIQUE);
ALTER TABLE t REPLICA IDENTITY USING INDEX t_code_key;
INSERT INTO t VALUES (1, 'a');
-- @start
UPDATE t SET id = 2;
DELETE FROM t;
-- @expect r t [code='a'] id=1 code='a'
-- @expect u t [code='a'] id=2 code='a'
-- @expect d t [code='a'] ...
