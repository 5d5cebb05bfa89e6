-- The server comes back without a binary log while the task runs.
-- Derived from: https://github.com/alibaba/canal/issues/4539

-- @own-server
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @restart-server --skip-log-bin
-- @refused log-bin restart
