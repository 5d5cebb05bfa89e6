-- One of two columns of message.key.columns is renamed, so rows share a key. That needs a warning.
-- Derived from: https://github.com/debezium/debezium/pull/4352

-- @no-replica the key changes
-- @show key
-- @config message.key.columns=shop.t:id,v
CREATE TABLE t (id INT, v INT);
-- @start
ALTER TABLE t RENAME COLUMN v TO w;
INSERT INTO t VALUES (1, 1), (1, 2);
-- @expect 2 times c t [id=1] id=1 w=$i
-- @warning message.key.columns
