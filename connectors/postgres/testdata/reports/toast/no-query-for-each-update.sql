-- Each update that left a large value alone made the connector read the catalog again.
-- Report: https://github.com/debezium/debezium/pull/642

-- @own-server shared_preload_libraries=pg_stat_statements
-- @config slot.check.interval.ms=600000
CREATE EXTENSION pg_stat_statements;
CREATE TABLE t (id int PRIMARY KEY, v int, big text);
ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
INSERT INTO t VALUES (1, 0, repeat('x', 9000));
-- @start

SELECT pg_stat_statements_reset();
-- @repeat 200 UPDATE t SET v = $i
-- @equals t
-- @true SELECT coalesce(sum(calls), 0) < 20 FROM pg_stat_statements WHERE query LIKE '%pg_attribute%'
