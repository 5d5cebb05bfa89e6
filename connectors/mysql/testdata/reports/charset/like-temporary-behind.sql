-- A latin1 temporary table is copied while the connector is behind.
-- Manual: CREATE TABLE ... LIKE

-- @start

-- @stop
CREATE TEMPORARY TABLE x (id INT PRIMARY KEY, v TEXT) CHARSET latin1;
CREATE TABLE t LIKE x;
INSERT INTO t VALUES (1, 'é');
CREATE INDEX i ON t (id);
-- @start

-- @expect c t id=1 v='é'
