-- CREATE DATABASE IF NOT EXISTS creates a database, whose character set is changed later.
-- Manual: CREATE DATABASE

-- @start
-- @stop
DROP DATABASE shop;
CREATE DATABASE IF NOT EXISTS shop CHARSET cp1251;
CREATE TABLE shop.t (id INT PRIMARY KEY, v TEXT);
INSERT INTO shop.t VALUES (1, 'да');
ALTER TABLE shop.t ADD w INT;
ALTER DATABASE shop CHARSET latin1;
-- @start
-- @expect c t id=1 v='да'
