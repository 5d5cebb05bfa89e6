-- Statements have WAIT and NOWAIT. The table is gone when that is read.
-- Report: https://github.com/zendesk/maxwell/issues/2090

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @no-replica the table is dropped
-- @start
-- @stop
ALTER TABLE t WAIT 30 ADD w INT, ALGORITHM=INSTANT, LOCK=NONE;
RENAME TABLE t NOWAIT TO u, u WAIT 1.5 TO t;
CREATE INDEX i ON t (v) WAIT 2;
DROP INDEX i ON t NOWAIT;
INSERT INTO t VALUES (1, 2, 3);
DROP TABLE t;
-- @start
-- @expect c t id=1 v=2 w=3
