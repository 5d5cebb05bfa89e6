-- A reader can have changes that the promoted standby never got.
-- Report: https://github.com/EnterpriseDB/pg_failover_slots/issues/10

-- @own-server
CREATE TABLE t (id int PRIMARY KEY);
-- @standby
-- @start
-- @promote
INSERT INTO t SELECT generate_series(1, 1000);
-- @expect 1000 times c t id=$i
-- @stop

-- @failover
SELECT pg_create_logical_replication_slot('$slot', 'pgoutput');
INSERT INTO t SELECT generate_series(2001, 9000);
-- @launch
-- @refused timeline
