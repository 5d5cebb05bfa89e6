-- ALTER TABLE removes a label that is in use, without row events.
-- Derived from: https://github.com/MaterializeInc/materialize/issues/26128

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v ENUM('a','b','c'));
-- @start
INSERT INTO t VALUES (1, 'b');
-- @expect c t ...
ALTER TABLE t MODIFY v ENUM('a','c');
-- @warning shop.t
