-- ALTER TABLE changes the case of a label, without row events.
-- Derived from: https://github.com/pingcap/ticdc/issues/5548

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v ENUM('new','old'));
-- @start
INSERT INTO t VALUES (1, 'new');
-- @expect c t ...
ALTER TABLE t MODIFY v ENUM('NEW','OLD');
-- @warning shop.t
