-- PostgreSQL 18 skips the changes for which a publication is missing, and only sends a notice.
-- Derived from: https://github.com/npgsql/npgsql/issues/6176

-- @config event.processing.failure.handling.mode=warn
-- @version 18
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @stop

DROP PUBLICATION dbz_publication;
INSERT INTO t VALUES (1);
CREATE PUBLICATION dbz_publication FOR TABLE t;
INSERT INTO t VALUES (2);
-- @launch
-- @refused dbz_publication $slot
