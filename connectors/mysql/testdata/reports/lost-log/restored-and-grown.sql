-- A restored server has written past the stored position before the connector returns.
-- Derived from: https://github.com/airbytehq/airbyte/issues/85783

-- @own-server
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @backup
-- @start

INSERT INTO t VALUES (99, 99);
-- @expect c t id=99 v=99

-- @stop
-- @restore
-- @repeat 50 INSERT INTO t VALUES ($i, $i)
-- @start
-- @refused snapshot.mode
