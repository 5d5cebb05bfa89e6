-- The server could not shut down, because the reader did not confirm the end of the log.
-- Report: https://github.com/patroni/patroni/issues/3022

-- @own-server
CREATE TABLE t (id int PRIMARY KEY);
-- @start
INSERT INTO t VALUES (1);
-- @restart-server
INSERT INTO t VALUES (2);
-- @expect 2 times c t id=$i
