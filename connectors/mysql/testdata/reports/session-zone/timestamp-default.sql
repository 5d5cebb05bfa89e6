-- A default of a TIMESTAMP is written in the session's zone. It stands in for a zero date.
-- Derived from: https://github.com/pingcap/tiflow/pull/6188

-- @config event.converting.failure.handling.mode=warn
-- @start
SET time_zone = '+08:00', sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v TIMESTAMP NOT NULL DEFAULT '2020-01-01 08:00:00');
INSERT INTO t VALUES (1, DEFAULT), (2, 0);
-- @expect 2 times c t id=$i v='2020-01-01T00:00:00Z'
