-- The server read a table without a key with parallel workers, whose rows come in no order.
-- Report: https://github.com/estuary/connectors/pull/1031

-- @config table.insert.only.list=public.t
-- @config snapshot.max.threads=2
ALTER DATABASE $db SET min_parallel_table_scan_size = 0;
ALTER DATABASE $db SET parallel_setup_cost = 0;
ALTER DATABASE $db SET parallel_tuple_cost = 0;
CREATE TABLE t AS SELECT generate_series(1, 2000) AS v;
-- @start
-- @expect 2000 times r t v=$i
