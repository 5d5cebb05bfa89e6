-- A minimal image of an insert lacks the columns that got their default.
-- Report: https://github.com/readysettech/readyset/issues/1428

CREATE TABLE t (id INT PRIMARY KEY, v INT DEFAULT 7);
-- @start

SET binlog_row_image = MINIMAL;
INSERT INTO t (id) VALUES (1);
-- @refused binlog_row_image
