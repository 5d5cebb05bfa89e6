-- A table is versioned by transaction ids, which the server logs as statements.
-- Manual: transaction-precise history

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT, s BIGINT UNSIGNED AS ROW START INVISIBLE, e BIGINT UNSIGNED AS ROW END INVISIBLE, PERIOD FOR SYSTEM_TIME (s, e)) WITH SYSTEM VERSIONING;
-- @start

INSERT INTO t VALUES (1, 1);
-- @refused shop.t
