-- Keys differ only after max_sort_length.
-- Derived from: https://github.com/apache/flink-cdc/pull/2964

-- @config snapshot.chunk.size=2
CREATE TABLE t (id INT, k BLOB, PRIMARY KEY (k(2000)));
-- @repeat 7 INSERT INTO t VALUES ($i, CONCAT(REPEAT('x', 1500), $i))
-- @start

-- @expect 7 times r t id=$i ...
