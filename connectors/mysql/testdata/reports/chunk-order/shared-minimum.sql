-- Many rows share the lowest value of the first key column in a parallel snapshot.
-- Report: https://github.com/airbytehq/airbyte/issues/85351

-- @slow it takes over a second under load
-- @config snapshot.max.threads=3
-- @config snapshot.chunk.size=2
CREATE TABLE t (a INT, b INT, PRIMARY KEY (a, b));
-- @repeat 7 INSERT INTO t VALUES (0, $i), (1, $i)
-- @start
-- @expect 7 times r t a=0 b=$i
-- @expect 7 times r t a=1 b=$i
