-- A zero date with a fraction stands before another column.
-- Report: https://github.com/julien-duponchelle/python-mysql-replication/pull/228

-- @config event.converting.failure.handling.mode=warn
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, a DATETIME(6), b DATETIME(6));
-- @start

INSERT INTO t VALUES (1, 0, '2020-01-02 03:04:05.000006');
-- @expect c t id=1 a=null b=2020-01-02T03:04:05.000006
