-- ALTER TABLE turns text into question marks, without row events.
-- Derived from: https://github.com/github/gh-ost/issues/235

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(9) CHARSET utf8mb4);
-- @start
INSERT INTO t VALUES (1, '日本');
-- @expect c t ...
ALTER TABLE t CONVERT TO CHARACTER SET latin1;
-- @warning shop.t
