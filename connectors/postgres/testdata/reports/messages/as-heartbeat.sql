-- Messages outside of transactions, which served as heartbeats, did not let the server free its log.
-- Report: https://github.com/PeerDB-io/peerdb/pull/3904

-- @config message.prefix.exclude.list=heartbeat
-- @config heartbeat.interval.ms=20
-- @config heartbeat.action.query=SELECT pg_logical_emit_message(false, 'heartbeat', '')
CREATE TABLE t (id int PRIMARY KEY);
-- @start
CREATE TEMP TABLE mark AS SELECT pg_current_wal_lsn() AS lsn;
-- @meanwhile CHECKPOINT
-- @await SELECT restart_lsn > lsn FROM pg_replication_slots, mark
