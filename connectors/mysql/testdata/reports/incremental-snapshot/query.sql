-- Rows of an incremental snapshot have no query.
-- Report: https://github.com/debezium/debezium/pull/3076

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @config include.query=true
-- @show source.query
-- @mysql SET binlog_rows_query_log_events = ON
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect r t [<nil>] id=1 v=1
