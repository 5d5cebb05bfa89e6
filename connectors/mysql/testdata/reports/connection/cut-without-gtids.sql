-- The connection breaks just after the first event of a transaction, on a server without GTIDs.
-- Report: https://github.com/Percona-Lab/percona-binlog-server/pull/123

-- @only mysql
-- @gtids-off
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @expect nothing

-- @cut-after 130
BEGIN;
-- @repeat 300 INSERT INTO t VALUES ($i, $i)
COMMIT;
-- @expect 300 times c t id=$i v=$i
