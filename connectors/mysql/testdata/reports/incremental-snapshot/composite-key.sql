-- The first column of the key has one value for more rows than fit into a chunk.
-- Report: https://github.com/apache/seatunnel/issues/11742

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (b INT, a INT, PRIMARY KEY (a, b));
-- @repeat 3 INSERT INTO t VALUES ($i, 1), ($i, 2)
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect 3 times r t b=$i a=1
-- @expect 3 times r t b=$i a=2
