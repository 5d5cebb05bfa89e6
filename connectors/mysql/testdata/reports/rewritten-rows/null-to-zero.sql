-- ALTER TABLE turns NULL into 0, without row events.
-- Derived from: https://github.com/pingcap/ticdc/issues/5548

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, NULL);
-- @expect c t ...
ALTER TABLE t MODIFY v INT NOT NULL;
-- @warning shop.t
