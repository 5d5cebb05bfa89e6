-- ALTER TABLE turns the key 0 into 1, without row events.
-- Derived from: https://github.com/pingcap/ticdc/issues/5548

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (0, 7);
-- @expect c t ...
ALTER TABLE t MODIFY id INT AUTO_INCREMENT;
-- @warning shop.t
