-- The connector's publication for all tables made deletes fail in a table that it did not capture.
-- Report: https://github.com/estuary/connectors/issues/460

-- @config table.include.list=public.t
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE other AS SELECT 1 AS v;
-- @start
DELETE FROM other;
INSERT INTO t VALUES (1);
-- @expect c t id=1
