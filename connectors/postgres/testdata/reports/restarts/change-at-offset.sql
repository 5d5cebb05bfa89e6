-- The first change after a commit has the LSN at which the commit ends, and was dropped after a restart.
-- Report: https://github.com/apache/seatunnel/pull/11864

CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @repeat 3 INSERT INTO t VALUES ($i)
-- @expect 3 times c t id=$i
-- @replay
