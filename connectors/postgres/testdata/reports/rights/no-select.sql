-- The snapshot failed on a table that the user could not read, and nothing had said that this right is needed.
-- Report: https://github.com/confluentinc/bottledwater-pg/issues/82

-- @config database.user=cdc
CREATE TABLE t (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE t;
CREATE USER cdc REPLICATION PASSWORD 'secret';
INSERT INTO t VALUES (1);
-- @invalid GRANT SELECT cdc
-- @launch
-- @refused public.t

GRANT SELECT ON t TO cdc;
-- @start
-- @expect r t id=1
