-- A table is moved in, written and dropped while the connector is stopped. Only its table map describes it.
-- Derived from: https://github.com/zendesk/maxwell/issues/1334

-- @only mariadb
-- @no-replica the table is dropped
-- @config schema.history.internal.store.only.captured.databases.ddl=true
-- @global binlog_row_metadata=FULL
-- @start
-- @stop
CREATE DATABASE other;
CREATE TABLE other.t (id INT PRIMARY KEY, v TEXT, UNIQUE (v));
RENAME TABLE other.t TO t;
INSERT INTO t VALUES (1, 'a');
DROP TABLE t;
-- @start
-- @expect c t id=1 v='a'
