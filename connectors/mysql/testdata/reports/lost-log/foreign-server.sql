-- The address leads to an unrelated server, which has a longer file of the same name.
-- Report: https://github.com/datazip-inc/olake/issues/1235

-- @own-server
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
-- @foreign-server
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @repeat 50 INSERT INTO t VALUES ($i, $i)
-- @start
-- @refused snapshot.mode
