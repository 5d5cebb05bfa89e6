-- The log of a server without GTIDs is reset, and a file of the same name grows past the stored position.
-- Derived from: https://github.com/airbytehq/airbyte/issues/85783

-- @only mysql
-- @gtids-off
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @reset-log
-- @start

-- @stop
-- @reset-log
-- @repeat 50 INSERT INTO t VALUES ($i, $i)
-- @start
-- @refused snapshot.mode
