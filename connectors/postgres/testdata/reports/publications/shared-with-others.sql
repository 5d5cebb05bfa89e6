-- The connector dropped an existing publication for all tables to narrow it, although others may use it.
-- Report: https://github.com/redpanda-data/connect/pull/4726

-- @config table.include.list=public.t
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE theirs (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR ALL TABLES;
-- @start
INSERT INTO theirs VALUES (1);
INSERT INTO t VALUES (1);
-- @expect c t id=1
-- @true SELECT puballtables FROM pg_publication WHERE pubname = 'dbz_publication'
