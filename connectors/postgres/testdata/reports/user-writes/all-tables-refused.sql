-- A publication for all tables broke the updates of another program, whose tables have no keys.
-- Report: https://github.com/duckdb/ducklake/issues/1365

-- @config table.insert.only.list=public.stats
-- @config publication.autocreate.mode=all_tables
CREATE TABLE stats AS SELECT 1 AS v;
-- @launch
-- @refused public.stats publication.allow.breaking
UPDATE stats SET v = 2;
