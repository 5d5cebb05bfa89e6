-- The existing rows of a table that was added to the publication later were never read.
-- Report: https://github.com/MaterializeInc/materialize/pull/6927

-- @config publication.autocreate.mode=disabled
CREATE TABLE a (id int PRIMARY KEY);
CREATE TABLE b (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE a;
-- @start
INSERT INTO b VALUES (1);
ALTER PUBLICATION dbz_publication ADD TABLE b;
-- @expect r b id=1
