-- The address leads to another cluster, which has a slot with the same name.
-- Derived from: https://github.com/patroni/patroni/issues/1056

-- @version 17
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @stop

-- @foreign-server 18
CREATE TABLE t (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE t;
SELECT pg_create_logical_replication_slot('$slot', 'pgoutput');
INSERT INTO t SELECT generate_series(1, 10000);
-- @launch
-- @refused system
