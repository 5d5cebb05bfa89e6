-- ALTER TABLE renames a column and rounds it, without row events.
-- Derived from: https://github.com/pingcap/ticdc/issues/5548

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v DECIMAL(5,2));
-- @start
INSERT INTO t VALUES (1, 1.55);
-- @expect c t ...
ALTER TABLE t CHANGE v w INT;
-- @warning shop.t
