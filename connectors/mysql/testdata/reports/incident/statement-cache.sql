-- A MyISAM statement overflows its cache, so the server logs an incident.
-- Derived from: https://github.com/PeerDB-io/peerdb/pull/4530

-- @global max_binlog_stmt_cache_size=4096
-- @global binlog_stmt_cache_size=4096
CREATE TABLE t (id INT PRIMARY KEY, v LONGTEXT) ENGINE = MyISAM;
-- @start
-- @fails 1 INSERT INTO t VALUES (1, REPEAT('x', 50000)), (2, REPEAT('y', 50000))
-- @refused incident
