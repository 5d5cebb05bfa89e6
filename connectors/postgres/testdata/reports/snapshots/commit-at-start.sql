-- A transaction that committed while the snapshot began was neither in it nor in the stream.
-- Report: https://github.com/dbtrail/dbtrail/issues/771

CREATE TABLE t (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE t;
-- @session open
BEGIN;
INSERT INTO t VALUES (1);
-- @session main
-- @launch
-- @await SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted
INSERT INTO t VALUES (2);
-- @session open
COMMIT;
-- @equals t
