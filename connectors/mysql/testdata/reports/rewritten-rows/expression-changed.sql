-- ALTER TABLE computes a stored column anew, without row events.
-- Derived from: https://github.com/pingcap/ticdc/issues/5548

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v INT AS (id*2) STORED);
-- @start
INSERT INTO t VALUES (1, DEFAULT);
-- @expect c t ...
ALTER TABLE t MODIFY v INT AS (id*3) STORED;
-- @warning shop.t
