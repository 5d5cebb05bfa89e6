-- A prepared transaction may be rolled back, or be committed long after its changes were written.
-- Derived from: https://github.com/trufnetwork/kwil-db/pull/1126

CREATE TABLE t (id int PRIMARY KEY);
-- @start
BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'kept';
BEGIN; INSERT INTO t VALUES (2); PREPARE TRANSACTION 'undone';
INSERT INTO t VALUES (3);
-- @expect c t id=3
-- @stop

ROLLBACK PREPARED 'undone';
COMMIT PREPARED 'kept';
-- @start
-- @expect c t id=1
