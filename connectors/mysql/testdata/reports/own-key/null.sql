-- A column of message.key.columns goes from NULL to a value.
-- Derived from: https://github.com/debezium/debezium/pull/4352

-- @config message.key.columns=shop.t:v
-- @show key tombstones
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, NULL);
UPDATE t SET v = 1;
-- @expect c t [v=null] id=1 v=null
-- @expect d t [v=null] id=1 v=null
-- @expect tombstone v=null
-- @expect c t [v=1] id=1 v=1
