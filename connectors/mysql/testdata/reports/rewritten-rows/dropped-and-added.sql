-- ALTER TABLE empties a column by making it again, without row events.
-- Derived from: https://github.com/zendesk/maxwell/issues/1334

-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 7);
-- @expect c t ...
ALTER TABLE t DROP v, ADD v INT;
-- @warning shop.t
