-- Events were lost when the publication was created after the slot, while the tables were being written.
-- Report: https://github.com/yugabyte/yb-voyager/pull/1299

CREATE TABLE t (id int PRIMARY KEY);
-- @meanwhile INSERT INTO t SELECT $i FROM pg_sleep_for('1ms')
-- @start
-- @equals t
