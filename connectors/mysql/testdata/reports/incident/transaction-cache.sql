-- A statement overflows the cache and is undone; the transaction commits.
-- Derived from: https://github.com/PeerDB-io/peerdb/pull/4530

-- @global max_binlog_cache_size=4096
-- @global binlog_cache_size=4096
CREATE TABLE t (id INT PRIMARY KEY, v LONGTEXT);
-- @start
BEGIN;
INSERT INTO t VALUES (1, 'a');
-- @fails 1197 INSERT INTO t VALUES (3, REPEAT('x', 50000)), (2, REPEAT('y', 50000))
COMMIT;
-- @expect c t id=1 v='a'
