-- ALTER TABLE gives old rows a new generated key, without row events.
-- Derived from: https://github.com/PeerDB-io/peerdb/pull/4632

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 7);
-- @expect c t ...
ALTER TABLE t DROP PRIMARY KEY, ADD k INT AUTO_INCREMENT PRIMARY KEY;
-- @warning shop.t
