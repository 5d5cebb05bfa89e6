-- The first change of a newly captured table is TRUNCATE.
-- Manual: TRUNCATE

-- @config skipped.operations=none
-- @config schema.history.internal.store.only.captured.tables.ddl=true
-- @config table.include.list=shop.a
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @config table.include.list=shop.t
-- @restart
TRUNCATE t;
-- @expect t t
