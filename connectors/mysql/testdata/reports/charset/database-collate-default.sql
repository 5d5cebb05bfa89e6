-- A database gets the default collation.
-- Manual: ALTER DATABASE

-- @only mariadb
ALTER DATABASE shop CHARSET cp1251;
-- @start

ALTER DATABASE shop COLLATE DEFAULT;
CREATE TABLE t (id INT PRIMARY KEY, v TEXT);
INSERT INTO t VALUES (1, 'я');
-- @expect c t id=1 v='я'
