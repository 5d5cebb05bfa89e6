-- The numbers of a source do not begin at 1, and a gap is filled later.
-- Report: https://github.com/wal-g/wal-g/pull/2249

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET gtid_next = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:9';
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

-- @stop
SET gtid_next = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:4';
INSERT INTO t VALUES (2, 2);
-- @start
-- @expect c t id=2 v=2
-- @replay
