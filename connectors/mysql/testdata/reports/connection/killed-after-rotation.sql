-- The connector reconnects by GTID around a rotation. It must not jump to the next file.
-- Report: https://github.com/zendesk/maxwell/pull/1192

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
FLUSH BINARY LOGS;
INSERT INTO t VALUES (2, 2);
-- @kill-connections
INSERT INTO t VALUES (3, 3);
FLUSH BINARY LOGS;
INSERT INTO t VALUES (4, 4);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
-- @expect c t id=3 v=3
-- @expect c t id=4 v=4
