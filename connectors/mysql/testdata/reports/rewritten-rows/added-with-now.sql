-- ALTER TABLE fills old rows with the time, without row events.
-- Report: https://github.com/pingcap/ticdc/issues/4007

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 7);
-- @expect c t ...
ALTER TABLE t ADD w DATETIME DEFAULT CURRENT_TIMESTAMP;
-- @warning shop.t
