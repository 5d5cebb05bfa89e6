-- A table that left the publication and came back was not read again, so the changes between were lost.
-- Report: https://github.com/lawrencejones/pgsink/issues/1

-- @config event.processing.failure.handling.mode=warn
-- @config publication.autocreate.mode=disabled
-- @allow-repeats the table is read again
CREATE TABLE t (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE t;
-- @start
-- @stop

ALTER PUBLICATION dbz_publication DROP TABLE t;
INSERT INTO t VALUES (1);
ALTER PUBLICATION dbz_publication ADD TABLE t;
-- @start
-- @equals t
