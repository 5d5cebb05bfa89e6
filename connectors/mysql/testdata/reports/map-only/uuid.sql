-- A table is moved in, written and dropped while the connector is stopped. Only its table map describes it.
-- That does not tell the column from an ordinary one, and the configuration has discarded the CREATE TABLE.
-- Derived from: https://github.com/zendesk/maxwell/issues/1334

-- @only mariadb
-- @no-replica the table is dropped
-- @config schema.history.internal.store.only.captured.databases.ddl=true
-- @global binlog_row_metadata=FULL
-- @start
-- @stop
CREATE DATABASE other;
CREATE TABLE other.t (id INT PRIMARY KEY, v UUID);
RENAME TABLE other.t TO t;
INSERT INTO t VALUES (1, '123e4567-e89b-12d3-a456-426614174000');
DROP TABLE t;
-- @start
-- @refused shop.t schema
