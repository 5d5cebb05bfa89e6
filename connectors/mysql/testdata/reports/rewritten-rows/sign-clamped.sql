-- ALTER TABLE turns -5 into 0, without row events.
-- Derived from: https://github.com/pingcap/ticdc/issues/5548

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v DECIMAL(5,0));
-- @start
INSERT INTO t VALUES (1, -5);
-- @expect c t ...
ALTER TABLE t MODIFY v DECIMAL(5,0) UNSIGNED;
-- @warning shop.t
