-- After a crash of the server the slot is older than the offset, and the reader has to reconnect without repeats.
-- Derived from: https://github.com/xtdb/xtdb/pull/6081

-- @own-server
CREATE TABLE t (id int PRIMARY KEY);
-- @start
INSERT INTO t VALUES (1);
-- @expect c t id=1
-- @kill-server
INSERT INTO t VALUES (2);
-- @expect c t id=2
