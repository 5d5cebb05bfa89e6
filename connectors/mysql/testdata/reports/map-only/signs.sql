-- A table is moved in, written and dropped while the connector is stopped. Only its table map describes it.
-- Derived from: https://github.com/zendesk/maxwell/issues/1334

-- @no-replica the table is dropped
-- @config schema.history.internal.store.only.captured.databases.ddl=true
-- @global binlog_row_metadata=FULL
-- @start
-- @stop
CREATE DATABASE other;
CREATE TABLE other.t (id INT PRIMARY KEY, y YEAR, b BIT(1), u INT UNSIGNED, s INT);
RENAME TABLE other.t TO t;
INSERT INTO t VALUES (1, 2020, NULL, 4000000000, -1);
DROP TABLE t;
-- @start
-- @expect c t id=1 y=2020 b=null u=4000000000 s=-1
