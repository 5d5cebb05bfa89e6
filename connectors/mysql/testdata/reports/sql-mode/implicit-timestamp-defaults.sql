-- A session's setting makes a TIMESTAMP column NOT NULL although the DDL does not say so.
-- Manual: explicit_defaults_for_timestamp

-- @config event.converting.failure.handling.mode=warn
-- @start

SET explicit_defaults_for_timestamp = OFF, sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, ts TIMESTAMP);
INSERT INTO t VALUES (1, 0);
-- @expect c t id=1 ts='1970-01-01T00:00:00Z'
