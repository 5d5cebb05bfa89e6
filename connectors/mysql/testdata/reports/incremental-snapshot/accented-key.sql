-- The bounds of chunks have characters beyond ASCII, in a latin1 key.
-- Report: https://github.com/estuary/connectors/issues/1343

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id VARCHAR(9) CHARSET latin1 PRIMARY KEY);
-- @repeat 5 INSERT INTO t VALUES ('é$i')
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect 5 times r t id='é$i'
