-- The creation of the slot waited for five hours for an open transaction, and nobody was told.
-- Report: https://github.com/dimitri/pgcopydb/issues/819

-- @slow the creation of the slot times out
-- @config internal.create.slot.command.timeout=1
CREATE TABLE t (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE t;
BEGIN;
INSERT INTO t VALUES (1);
-- @launch
-- @warning transactions process $db
COMMIT;
-- @expect r t id=1
