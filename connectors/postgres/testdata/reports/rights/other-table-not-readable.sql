-- One published table that the user could not read broke the capture of all others.
-- Report: https://github.com/MaterializeInc/materialize/issues/19030

-- @config database.user=cdc
-- @config table.include.list=public.t
CREATE TABLE t (id int PRIMARY KEY);
CREATE SCHEMA private;
CREATE TABLE private.secrets (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR ALL TABLES;
CREATE USER cdc REPLICATION PASSWORD 'secret';
GRANT SELECT ON t TO cdc;
-- @start
INSERT INTO private.secrets VALUES (1);
INSERT INTO t VALUES (1);
-- @expect c t id=1
