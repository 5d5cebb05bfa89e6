-- ALTER TABLE changes values without row events.
-- Derived from: https://github.com/pingcap/ticdc/issues/5548

-- @no-replica the log has no rows
CREATE TABLE t (id INT PRIMARY KEY, v DECIMAL(5,2));
-- @start

INSERT INTO t VALUES (1, 1.55);
-- @expect c t id=1 v=1.55
ALTER TABLE t MODIFY v DECIMAL(5,0);
-- @warning shop.t
