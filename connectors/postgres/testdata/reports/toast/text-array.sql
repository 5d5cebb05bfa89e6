-- An unchanged large array of texts failed, because the placeholder was not an array.
-- Report: https://github.com/debezium/debezium/pull/4136

CREATE TABLE t (id int PRIMARY KEY, v int, big text[] NOT NULL);
ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
INSERT INTO t VALUES (1, 1, array_fill('abc'::text, '{2000}'));
-- @start
UPDATE t SET v = 2;
-- @expect r t id=1 v=1 ...
-- @expect u t id=1 v=2 big=['__debezium_unavailable_value']
