-- Logical slots did not survive a failover. Since PostgreSQL 17 a standby can have a copy.
-- Report: https://github.com/patroni/patroni/pull/1820

-- @version 17
-- @config slot.failover=true
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @standby sync_replication_slots=on hot_standby_feedback=on
INSERT INTO t VALUES (1);
-- @meanwhile SELECT pg_log_standby_snapshot(), pg_current_xact_id(), pg_sleep(0.1)
-- @await-standby SELECT synced AND NOT temporary FROM pg_replication_slots WHERE slot_name = '$slot'
-- @expect c t id=1
-- @stop

INSERT INTO t VALUES (2);
-- @promote
-- @failover
INSERT INTO t VALUES (3);
-- @start
-- @expect c t id=2
-- @expect c t id=3
