-- An override is a UNION, whose result has other types than the table.
-- Derived from: https://github.com/debezium/debezium/pull/363

-- @config snapshot.select.statement.overrides=shop.t
-- @config snapshot.select.statement.overrides.shop.t=SELECT * FROM shop.t WHERE id = 1 UNION SELECT * FROM shop.t WHERE id = 2
CREATE TABLE t (id INT PRIMARY KEY, b BIT(8), c BIT(1), e ENUM('2', '1'), y YEAR, f FLOAT);
INSERT INTO t VALUES (1, 5, 0, '1', 0, 0.5);
-- @start
-- @expect r t id=1 b=0x05 c=false e='1' y=0 f=0.5
