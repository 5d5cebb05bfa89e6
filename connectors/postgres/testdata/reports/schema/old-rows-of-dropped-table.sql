-- The rows of a table that was dropped and created again stayed in the target, and nobody was told.
-- Report: https://github.com/viggy28/streambed/issues/5

-- @no-replica the table is dropped
CREATE PUBLICATION dbz_publication FOR ALL TABLES;
CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t VALUES (1);
-- @start
-- @expect r t id=1
BEGIN;
DROP TABLE t;
CREATE TABLE t (id int PRIMARY KEY);
COMMIT;
-- @warning public.t
