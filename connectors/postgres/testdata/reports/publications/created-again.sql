-- The application created its publication again, and the stream still said that it did not exist.
-- Report: https://github.com/npgsql/npgsql/issues/6176

-- @config event.processing.failure.handling.mode=warn
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @stop

DROP PUBLICATION dbz_publication;
INSERT INTO t VALUES (1);
CREATE PUBLICATION dbz_publication FOR TABLE t;
-- @launch
-- @refused dbz_publication $slot
