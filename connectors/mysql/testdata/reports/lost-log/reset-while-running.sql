-- The log is reset under an open connection.
-- Manual: RESET MASTER

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

RESET BINARY LOGS AND GTIDS;
INSERT INTO t VALUES (1, 1);
-- @refused snapshot
