-- The bounds of chunks fit neither a signed integer nor a double.
-- Derived from: https://github.com/dbtrail/dbtrail/issues/490

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @config bigint.unsigned.handling.mode=precise
CREATE TABLE t (id BIGINT UNSIGNED PRIMARY KEY);
-- @repeat 5 INSERT INTO t VALUES (1844674407370955161$i)
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect 5 times r t id=1844674407370955161$i
