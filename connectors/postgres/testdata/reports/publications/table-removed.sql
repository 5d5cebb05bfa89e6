-- A table that was removed from the publication sent no more changes, and the reader did not notice.
-- Report: https://github.com/MaterializeInc/materialize/pull/26281

-- @config publication.autocreate.mode=disabled
-- @no-replica the table is no longer published
CREATE TABLE a (id int PRIMARY KEY);
CREATE TABLE b (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE a, b;
-- @start
ALTER PUBLICATION dbz_publication DROP TABLE b;
-- @warning public.b
