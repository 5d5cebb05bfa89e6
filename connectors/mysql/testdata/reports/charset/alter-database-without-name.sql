-- ALTER DATABASE names no database.
-- Derived from: https://github.com/zendesk/maxwell/issues/1457

-- @start

ALTER DATABASE CHARACTER SET cp1251 COLLATE cp1251_bin;
CREATE TABLE t (id INT PRIMARY KEY, v TEXT);
INSERT INTO t VALUES (1, 'я');
-- @expect c t id=1 v='я'
