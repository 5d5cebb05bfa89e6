-- A dump is loaded without the log, and adds its transactions to gtid_purged.
-- Manual: mysqldump --set-gtid-purged

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
SET sql_log_bin = 0;
SET GLOBAL gtid_purged = '+aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1-5';
INSERT INTO t VALUES (1, 1);
SET sql_log_bin = 1;
-- @start

-- @refused purged
