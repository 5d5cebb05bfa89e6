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
CREATE TABLE other.t (id INT PRIMARY KEY, v INT, s TIMESTAMP(6) AS ROW START, e TIMESTAMP(6) AS ROW END, PERIOD FOR SYSTEM_TIME (s, e)) WITH SYSTEM VERSIONING;
RENAME TABLE other.t TO t;
INSERT INTO t VALUES (1, 1, DEFAULT, DEFAULT);
UPDATE t SET v = 2;
DELETE FROM t WHERE (id = 1);
DROP TABLE t;
-- @start
-- @refused shop.t schema
