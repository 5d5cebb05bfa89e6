-- After a table was copied, the reader waited for ever for a commit, since only other databases were written.
-- Report: https://github.com/2ndQuadrant/pglogical/issues/337

-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t SELECT generate_series(1, 5);
-- @start
-- @signal execute-snapshot {"data-collections": ["public.t"]}
-- @received 5
-- @expect 5 times r t id=$i
