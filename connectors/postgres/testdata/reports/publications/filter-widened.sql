-- The slot had moved on when a published table was captured later, and its snapshot was skipped.
-- Report: https://github.com/spiceai/spiceai/issues/11289

-- @config table.include.list=public.a
CREATE TABLE a (id int PRIMARY KEY);
CREATE TABLE b (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE a, b;
-- @start
INSERT INTO b VALUES (1);
-- @stop

-- @config table.include.list=public.a,public.b
-- @start
-- @expect r b id=1
