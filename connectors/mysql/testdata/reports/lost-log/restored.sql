-- The server is restored from a backup that is older than the stored position.
-- Report: https://github.com/airbytehq/airbyte/issues/85783

-- @own-server
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @backup
-- @start

-- @repeat 50 INSERT INTO t VALUES ($i, $i)
-- @expect 50 times c t id=$i v=$i

-- @stop
-- @restore
-- @start
-- @refused snapshot.mode
