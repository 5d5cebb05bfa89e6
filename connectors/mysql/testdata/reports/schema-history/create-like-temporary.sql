-- A table is created like a temporary table, which the log does not contain. The definition that the server logs
-- instead lacks the character set.
-- Derived from: https://github.com/percona/percona-server/pull/5149

-- @start

CREATE TEMPORARY TABLE scratch (id INT PRIMARY KEY, v TEXT) CHARSET latin1;
CREATE TABLE t LIKE scratch;
INSERT INTO t VALUES (1, 'é');
-- @expect c t id=1 v='é'
