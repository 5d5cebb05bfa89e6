-- A table is moved in, written and dropped while the connector is stopped. Only its table map describes it.
-- Derived from: https://github.com/zendesk/maxwell/issues/1334

-- @no-replica the table is dropped
-- @config schema.history.internal.store.only.captured.databases.ddl=true
-- @global binlog_row_metadata=FULL
-- @start
-- @stop
CREATE DATABASE other;
CREATE TABLE other.t (id INT PRIMARY KEY, g POINT, j JSON, a CHAR(2) CHARSET latin1, b TEXT CHARSET koi8r, e ENUM('é') CHARSET latin1, s SET('я','b') CHARSET utf16);
RENAME TABLE other.t TO t;
INSERT INTO t VALUES (1, NULL, NULL, 'é', 'я', 'é', 'я,b');
DROP TABLE t;
-- @start
-- @expect c t id=1 g=null j=null a='é' b='я' e='é' s='я,b'
