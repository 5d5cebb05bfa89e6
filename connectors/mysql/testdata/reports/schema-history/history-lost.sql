-- The history topic is deleted. The connector stops until the user asks for a recovery.
-- Derived from: https://github.com/Altinity/clickhouse-sink-connector/issues/906

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
-- @delete-history
INSERT INTO t VALUES (1, 1);
-- @start
-- @refused history snapshot.mode
-- @config snapshot.mode=recovery
-- @start
-- @expect c t id=1 v=1
