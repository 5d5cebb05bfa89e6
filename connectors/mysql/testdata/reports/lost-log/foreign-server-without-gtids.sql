-- A position without GTIDs is used on another server with the same server id.
-- Report: https://github.com/osmanahmadxai/SYNCLE/pull/75

-- @only mysql
-- @own-server --gtid-mode=OFF
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
-- @foreign-server
-- @gtids-off
-- @reset-log
FLUSH BINARY LOGS;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @repeat 50 INSERT INTO t VALUES ($i, $i)
-- @start
-- @refused snapshot.mode
