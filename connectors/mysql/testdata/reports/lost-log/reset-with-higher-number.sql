-- The log is reset to a higher file number, and its GTIDs are used again.
-- Manual: RESET BINARY LOGS AND GTIDS TO

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
-- @kill-connections
-- @mysql RESET BINARY LOGS AND GTIDS TO 500
-- @mariadb RESET MASTER TO 500
-- @repeat 60 INSERT INTO t VALUES ($i, $i)
-- @start

-- @refused snapshot
