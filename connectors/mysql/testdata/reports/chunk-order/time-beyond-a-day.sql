-- TIME has the ends of its range, also as the key of chunks.
-- Derived from: https://github.com/MaterializeInc/materialize/pull/25659

-- @config snapshot.chunk.size=1
CREATE TABLE t (v INT, id TIME(1) PRIMARY KEY);
INSERT INTO t VALUES (1, '-838:59:59'), (2, '-00:00:00.5'), (3, '24:00:00'), (4, '838:59:59');
-- @start
-- @expect 4 times r t v=$i ...
DELETE FROM t;
-- @expect 4 times d t v=$i ...
