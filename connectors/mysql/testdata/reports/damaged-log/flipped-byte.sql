-- A byte of an unread transaction is wrong on the disk.
-- Derived from: https://github.com/alibaba/canal/issues/2018

-- @own-server
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @stop
INSERT INTO t VALUES (2, 2);
-- @damage-log flipped
INSERT INTO t VALUES (3, 3);
-- @start
-- @refused checksum snapshot
