-- A table was replaced by renaming a loaded one, and the connector sent nothing.
-- Report: https://github.com/estuary/connectors/issues/2279

-- @config table.include.list=public.t
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE staging (id int PRIMARY KEY);
INSERT INTO staging VALUES (1), (2);
-- @start
BEGIN;
DROP TABLE t;
ALTER TABLE staging RENAME TO t;
COMMIT;
-- @expect 2 times r t id=$i
