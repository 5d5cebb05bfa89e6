-- A large value that an update had not changed was sent as null, and overwrote the real one.
-- Report: https://github.com/PostHog/posthog/pull/72435

CREATE TABLE t (id int PRIMARY KEY, v int, big jsonb);
ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
-- @start
INSERT INTO t VALUES (1, 1, to_jsonb(repeat('x', 9000)));
UPDATE t SET v = 2;
-- @expect c t id=1 v=1 big='"xxx...
-- @expect u t id=1 v=2 big='__debezium_unavailable_value'
