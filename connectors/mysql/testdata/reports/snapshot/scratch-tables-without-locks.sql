-- Another job keeps creating and dropping a table in the captured database during a snapshot without locks.
-- Derived from: https://github.com/risingwavelabs/risingwave/issues/26797

-- @config snapshot.locking.mode=none
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
CREATE PROCEDURE p() BEGIN CREATE TABLE scratch (id INT PRIMARY KEY); DO SLEEP(0.4); DROP TABLE scratch; DO SLEEP(0.4); END;
-- @meanwhile CALL p()
-- @start
-- @expect r t id=1 v=1
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
