-- The log is reset and grows past the stored position. The same GTIDs now belong to other transactions.
-- Derived from: https://github.com/airbytehq/airbyte/issues/85783

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
-- @reset-log
-- @repeat 50 INSERT INTO t VALUES ($i, $i)
-- @start
-- @refused snapshot.mode
