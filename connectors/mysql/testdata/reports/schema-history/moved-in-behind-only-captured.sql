-- A staged table is moved in and indexed while the connector is behind. All its DDL is in the log.
-- Manual: RENAME TABLE

-- @config schema.history.internal.store.only.captured.databases.ddl=true
-- @start

-- @stop
CREATE DATABASE other;
CREATE TABLE other.t (id INT PRIMARY KEY, v INT);
RENAME TABLE other.t TO shop.t;
INSERT INTO t VALUES (1, 1);
CREATE INDEX i ON t (v);
-- @start

-- @expect c t id=1 v=1
