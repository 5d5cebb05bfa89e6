-- A user that may only select did not see the primary key, which information_schema shows to owners.
-- Report: https://github.com/risingwavelabs/risingwave/pull/22807

-- @config database.user=cdc
-- @show key
CREATE TABLE t (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE t;
CREATE USER cdc REPLICATION PASSWORD 'secret';
GRANT SELECT ON t TO cdc;
INSERT INTO t VALUES (1);
-- @start
INSERT INTO t VALUES (2);
-- @expect r t [id=1] id=1
-- @expect c t [id=2] id=2
