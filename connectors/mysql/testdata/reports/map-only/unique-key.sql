-- A table whose key is a unique index is known only from its table map.
-- Derived from: https://github.com/zendesk/maxwell/issues/1334

-- @show key
-- @no-replica the table is dropped
-- @config schema.history.internal.store.only.captured.databases.ddl=true
-- @global binlog_row_metadata=FULL
-- @start
-- @stop
CREATE DATABASE other;
CREATE TABLE other.t (id INT NOT NULL UNIQUE);
RENAME TABLE other.t TO t;
INSERT INTO t VALUES (1);
DROP TABLE t;
-- @start
-- @expect c t [id=1] id=1
