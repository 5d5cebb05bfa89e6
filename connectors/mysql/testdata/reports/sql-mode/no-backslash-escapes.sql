-- With NO_BACKSLASH_ESCAPES, a string can end with a backslash.
-- Derived from: https://github.com/PeerDB-io/peerdb/pull/4452

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET sql_mode = 'NO_BACKSLASH_ESCAPES';
ALTER TABLE t ADD w ENUM('a\', 'b\n');
INSERT INTO t VALUES (1, 1, 2);
-- @expect c t id=1 v=1 w='b\\n'
