-- After a snapshot without a stream, a session of the connector stayed in its transaction.
-- Report: https://github.com/debezium/debezium/pull/6380

-- @config snapshot.mode=initial_only
-- @config snapshot.max.threads=2
CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t VALUES (1);
-- @launch
-- @received 1
-- @await SELECT count(*) = 0 FROM pg_stat_activity WHERE state = 'idle in transaction'
-- @kill
