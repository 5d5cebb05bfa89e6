-- IF NOT EXISTS is in an executed comment. The connector is behind.
-- Report: https://github.com/zendesk/maxwell/issues/158

-- @slow it takes over a second under load
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @stop
CREATE DATABASE /*! IF NOT EXISTS */ shop;
CREATE TABLE /*! IF NOT EXISTS */ t (a INT, b INT);
INSERT INTO t VALUES (1, 2);
ALTER TABLE t ADD later INT;
-- @start
-- @expect c t id=1 v=2
