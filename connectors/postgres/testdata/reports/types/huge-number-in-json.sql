-- A number in JSON that does not fit into a float failed the reader.
-- Report: https://github.com/PeerDB-io/peerdb/pull/3437

CREATE TABLE t (id int PRIMARY KEY, a json, b jsonb);
-- @start
INSERT INTO t VALUES (1, '{"n":1e999, "n":2}', '[123456789012345678901234567890]'), (2, 'null', NULL);
-- @expect c t id=1 a='{"n":1e999, "n":2}' b='[123456789012345678901234567890]'
-- @expect c t id=2 a='null' b=null
