-- The surrogate key is a JSON column.
-- Derived from: https://github.com/apache/flink-cdc/pull/3448

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, k JSON);
INSERT INTO t VALUES (1, '1'), (2, '2'), (3, '[3]'), (4, 'true');
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"], "surrogate-key": "k"}');
-- @expect 4 times r t id=$i ...
