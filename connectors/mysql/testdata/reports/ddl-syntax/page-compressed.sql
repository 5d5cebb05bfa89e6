-- An option of the engine is changed while the connector is behind.
-- Derived from: https://github.com/zendesk/maxwell/issues/1360

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
ALTER TABLE t page_compressed = 1;
INSERT INTO t VALUES (1, 1);
ALTER TABLE t `PAGE_COMPRESSED` = 'OFF';
-- @start

-- @expect c t id=1 v=1
