-- A log is reset and grows again. Then gtid_slave_pos is set to its end, so the server looks like a former replica.
-- Manual: gtid_slave_pos

-- @only mariadb
-- @own-server
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @stop
-- @reset-log
DO SLEEP(1.1);
-- @repeat 50 INSERT INTO t VALUES ($i, $i)
SET GLOBAL gtid_slave_pos = @@gtid_binlog_pos;
-- @start
-- @refused snapshot.mode
