-- The connection breaks in the middle of a snapshot.
-- Derived from: https://github.com/Altinity/clickhouse-sink-connector/issues/812

-- @allow-repeats rows may be read again
CREATE TABLE t (id INT PRIMARY KEY, v TEXT);
-- @repeat 100 INSERT INTO t VALUES ($i, REPEAT('a', 10000))
-- @cut-after 700000
-- @start
-- @expect anything
