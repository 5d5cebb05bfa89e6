-- A migration says CREATE DATABASE IF NOT EXISTS for an old database with another character set.
-- Derived from: https://github.com/apache/flink-cdc/issues/1962

-- @no-replica the table is altered before the first start
-- @config snapshot.mode=never
ALTER DATABASE shop CHARSET cp1251;
-- @purge-log
CREATE DATABASE IF NOT EXISTS shop;
CREATE TABLE t (id INT PRIMARY KEY, v TEXT);
INSERT INTO t VALUES (1, 'да');
ALTER TABLE t ADD w INT;
-- @start
-- @expect c t id=1 v='да'
