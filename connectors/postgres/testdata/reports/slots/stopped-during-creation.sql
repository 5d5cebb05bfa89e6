-- A reader that gave up on the creation of its slot left a process on the server, which kept the slot.
-- Report: https://github.com/rocicorp/mono/pull/5874

CREATE TABLE t (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE t;
-- @session open
BEGIN;
INSERT INTO t VALUES (1);
-- @session main
-- @launch
-- @await SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted
-- @kill
-- @await SELECT count(*) = 0 FROM pg_replication_slots
