-- A new database takes character_set_server from the session that creates it.
-- Derived from: https://github.com/debezium/debezium/pull/97

-- @config database.include.list=shop,other
-- @start

SET character_set_server = greek;
CREATE DATABASE other;
-- @restart
CREATE TABLE other.t (id INT PRIMARY KEY, v TEXT);
INSERT INTO other.t VALUES (1, 'λ');
-- @expect c other.t id=1 v='λ'
