-- An unchanged large array of UUIDs had no placeholder.
-- Report: https://github.com/debezium/debezium/pull/4778

-- @no-replica it does not know this form of the placeholder
CREATE TABLE t (id int PRIMARY KEY, v int, big uuid[]);
INSERT INTO t SELECT 1, 1, array_agg(gen_random_uuid()) FROM generate_series(1, 1000);
-- @start
UPDATE t SET v = 2;
-- @expect r t id=1 v=1 ...
-- @expect u t id=1 v=2 big=['b68a35a7-17ad-35b3-af2a-ae46edb4545a']
