-- The session's database has another character set than the new table's.
-- Manual: CREATE TABLE ... SELECT

CREATE DATABASE other CHARSET latin1;
CREATE TABLE other.a (id INT, v TEXT);
INSERT INTO other.a VALUES (1, 'é');
-- @start

USE other;
CREATE TABLE shop.t (PRIMARY KEY (id)) SELECT * FROM a;
-- @expect c t id=1 v='é'
