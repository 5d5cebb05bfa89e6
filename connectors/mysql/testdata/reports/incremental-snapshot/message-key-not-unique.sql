-- Several rows share their message key.
-- Manual: message.key.columns

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @no-replica the key is not unique
-- @config message.key.columns=shop.t:v
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @repeat 4 INSERT INTO t VALUES ($i, 7)
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect 4 times r t id=$i v=7
