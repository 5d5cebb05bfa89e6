-- ALTER TABLE clamps an unsigned number, without row events.
-- Derived from: https://github.com/pingcap/ticdc/issues/5548

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v INT UNSIGNED);
-- @start
INSERT INTO t VALUES (1, 4000000000);
-- @expect c t ...
ALTER TABLE t MODIFY v INT;
-- @warning shop.t
