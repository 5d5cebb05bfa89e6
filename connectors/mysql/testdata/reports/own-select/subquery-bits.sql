-- An override computes BIT columns.
-- Derived from: https://github.com/debezium/debezium/pull/363

-- @config snapshot.select.statement.overrides=shop.t
-- @config snapshot.select.statement.overrides.shop.t=SELECT id, COALESCE(b, b) AS b, (SELECT c FROM shop.t LIMIT 1) AS c FROM shop.t
CREATE TABLE t (id INT PRIMARY KEY, b BIT(8), c BIT(1));
INSERT INTO t VALUES (1, 5, 0);
-- @start
-- @expect r t id=1 b=0x05 c=false
