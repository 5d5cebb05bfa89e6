-- ALTER TABLE sets defaults of timestamps in the session's zone, and leaves another alone.
-- Manual: time_zone

-- @config event.converting.failure.handling.mode=warn
CREATE TABLE t (id INT PRIMARY KEY, a TIMESTAMP NOT NULL DEFAULT '2020-01-01 00:00:00', b TIMESTAMP NOT NULL);
-- @start
SET time_zone = '-03:30', sql_mode = '';
ALTER TABLE t ALTER b SET DEFAULT '2019-12-31 20:30:00';
ALTER TABLE t ADD c TIMESTAMP NOT NULL DEFAULT 20191231203000, ADD d TIMESTAMP NOT NULL DEFAULT 0;
-- @restart
INSERT INTO t VALUES (1, 0, 0, 0, 0);
-- @expect c t id=1 a='2020-01-01T00:00:00Z' b='2020-01-01T00:00:00Z' c='2020-01-01T00:00:00Z' d='1970-01-01T00:00:00Z'
