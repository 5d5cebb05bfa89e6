-- After a restart, the server gives the same table ids to other tables.
-- Derived from: https://github.com/zendesk/maxwell/issues/546

-- @own-server
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE u (k INT PRIMARY KEY, w INT);
-- @restart-server
-- @start

INSERT INTO t VALUES (1, 1);
INSERT INTO u VALUES (1, 1);
-- @restart-server
INSERT INTO u VALUES (2, 2);
INSERT INTO t VALUES (2, 2);
-- @expect c t id=1 v=1
-- @expect c u k=1 w=1
-- @expect c u k=2 w=2
-- @expect c t id=2 v=2
-- @replay
