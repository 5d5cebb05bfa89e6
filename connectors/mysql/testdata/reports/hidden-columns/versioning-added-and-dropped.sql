-- A table gets system versioning, then a column, and loses the versioning again.
-- Derived from: https://github.com/dbtrail/dbtrail/issues/1272

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET system_versioning_alter_history = KEEP;
ALTER TABLE t ADD SYSTEM VERSIONING;
INSERT INTO t VALUES (5, 5);
-- @expect c t id=5 v=5

ALTER TABLE t ADD w INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3

ALTER TABLE t DROP SYSTEM VERSIONING;
INSERT INTO t VALUES (2, 3, 4);
-- @expect c t id=2 v=3 w=4
-- @replay
