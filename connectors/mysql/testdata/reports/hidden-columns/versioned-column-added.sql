-- Columns are added to a versioned table while the connector is behind.
-- Manual: system_versioning_alter_history

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY) WITH SYSTEM VERSIONING;
-- @start

-- @stop
SET system_versioning_alter_history = KEEP;
ALTER TABLE t ADD v INT;
INSERT INTO t VALUES (1, 1);
CREATE INDEX i ON t (v);
-- @start

-- @expect c t id=1 v=1
