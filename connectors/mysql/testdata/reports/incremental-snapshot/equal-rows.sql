-- A table without a key has equal rows.
-- Derived from: https://github.com/apache/flink-cdc/pull/2150

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (k INT);
INSERT INTO t VALUES (1), (1), (1), (NULL);
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"], "surrogate-key": "k"}');
-- @expect 3 times r t k=1
-- @expect r t k=null
