-- The log is encrypted from some file on, and its key is rotated. An encrypted file is larger than its last position.
-- Derived from: https://github.com/percona/percona-server/pull/2059

-- @only mysql
-- @own-server
-- @load-keyring
-- @gtids-off
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @global binlog_encryption=ON
INSERT INTO t VALUES (2, 2);
ALTER INSTANCE ROTATE BINLOG MASTER KEY;
INSERT INTO t VALUES (3, 3);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
-- @expect c t id=3 v=3
-- @replay
