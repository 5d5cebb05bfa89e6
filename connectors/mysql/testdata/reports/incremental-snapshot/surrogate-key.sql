-- The signal names another column by which to read the table. Events keep their key.
-- Report: https://github.com/debezium/debezium/pull/4207

-- @show key
-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1), (2, 2), (3, 3);
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"], "surrogate-key": "v"}');
-- @expect 3 times r t [id=$i] id=$i v=$i
