-- Files with and without checksums follow each other. The server's present setting says nothing about them.
-- Report: https://github.com/julien-duponchelle/python-mysql-replication/pull/263

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @global binlog_checksum=NONE
INSERT INTO t VALUES (2, 2);
-- @restart
-- @global binlog_checksum=CRC32
INSERT INTO t VALUES (3, 3);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
-- @expect c t id=3 v=3
-- @replay
