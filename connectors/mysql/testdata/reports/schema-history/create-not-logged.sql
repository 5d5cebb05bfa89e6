-- Rows arrive for a table whose creation is not in the log.
-- Derived from: https://github.com/GoogleCloudPlatform/DataflowTemplates/issues/223

-- @start

SET sql_log_bin = 0;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
SET sql_log_bin = 1;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
