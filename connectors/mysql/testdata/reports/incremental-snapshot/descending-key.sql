-- A part of the key is descending.
-- Manual: descending indexes

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT, k INT, PRIMARY KEY (k DESC, id));
-- @repeat 7 INSERT INTO t VALUES ($i, $i % 3)
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect 7 times r t id=$i ...
