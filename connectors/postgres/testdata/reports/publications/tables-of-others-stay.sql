-- A second connector set the tables of a shared publication, and so removed those of the first.
-- Report: https://github.com/risingwavelabs/risingwave/issues/14248

-- @config publication.autocreate.mode=filtered
-- @config table.include.list=public.t
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE theirs (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE theirs;
-- @start
INSERT INTO t VALUES (1);
-- @expect c t id=1
-- @true SELECT count(*) = 2 FROM pg_publication_tables WHERE pubname = 'dbz_publication'
