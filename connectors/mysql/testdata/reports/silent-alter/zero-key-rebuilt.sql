-- A table with 0 in its counter is rebuilt.
-- Manual: ALTER TABLE

SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, v INT);
INSERT INTO t VALUES (0, 1);
-- @start
-- @expect r t id=0 v=1
SET sql_mode = '';
ALTER TABLE t FORCE, ALGORITHM = COPY;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
