-- The cluster manager created the slot again on the new primary, and the changes before that were lost in silence.
-- Report: https://github.com/patroni/patroni/issues/1056

-- @own-server
CREATE TABLE t (id int PRIMARY KEY);
-- @standby
-- @start
-- @stop

INSERT INTO t VALUES (1);
-- @promote
-- @failover
SELECT pg_create_logical_replication_slot('$slot', 'pgoutput');
-- @launch
-- @refused $slot
