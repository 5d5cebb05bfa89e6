-- GTIDs are turned on while the stored offset has none. Nothing may be sent again. In the mode ON the server sends
-- the older transactions to nobody, so the error has to name the way out.
-- Report: https://github.com/debezium/debezium/pull/7981

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @gtids-off
-- @start
-- @expect r t id=1 v=1

-- @stop
INSERT INTO t VALUES (2, 2);
-- @global gtid_mode=OFF_PERMISSIVE
-- @global gtid_mode=ON_PERMISSIVE
-- @global gtid_mode=ON
INSERT INTO t VALUES (3, 3);
-- @start
-- @refused gtid_mode ON_PERMISSIVE

-- @global gtid_mode=ON_PERMISSIVE
-- @start
-- @expect c t id=2 v=2
-- @expect c t id=3 v=3

-- @global gtid_mode=ON
-- @restart
INSERT INTO t VALUES (4, 4);
-- @expect c t id=4 v=4
