-- The stream did not recover after an administrator had ended its connections.
-- Report: https://github.com/Trendyol/go-pq-cdc/issues/160

-- @slow the connector waits before it connects again
CREATE TABLE t (id int PRIMARY KEY);
-- @start
INSERT INTO t VALUES (1);
-- @kill-connections
ALTER TABLE t ADD v int;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=1
-- @expect c t id=2 v=2
