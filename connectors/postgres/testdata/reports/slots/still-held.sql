-- A new connection found the slot still held by the server's end of the old one, and the reader gave up.
-- Report: https://github.com/xtdb/xtdb/issues/6076

-- @own-server
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @await SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming'

COPY (SELECT active_pid FROM pg_replication_slots) TO PROGRAM 'read pid; kill -STOP $pid';
-- @cut
INSERT INTO t VALUES (1);
-- @warning $slot in use
COPY (SELECT active_pid FROM pg_replication_slots) TO PROGRAM 'read pid; kill -CONT $pid';
-- @expect c t id=1
