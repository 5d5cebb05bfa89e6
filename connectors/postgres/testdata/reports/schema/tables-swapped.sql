-- A loaded table and the captured one swap their names. Both stay, and both are published.
-- Derived from: https://github.com/estuary/connectors/issues/2279

-- @config table.include.list=public.t
CREATE PUBLICATION dbz_publication FOR ALL TABLES;
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE staging (id int PRIMARY KEY);
-- @start
INSERT INTO staging VALUES (1);
ALTER TABLE t RENAME TO old; ALTER TABLE staging RENAME TO t; ALTER TABLE old RENAME TO staging;
INSERT INTO staging VALUES (2);
-- @expect r t id=1
