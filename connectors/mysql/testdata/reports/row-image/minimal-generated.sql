-- A minimal update of a table without a key changes other columns indirectly.
-- Manual: binlog_row_image

-- @except 11.8 generated columns are not in row images
CREATE TABLE t (v INT, g INT AS (v + 1) VIRTUAL, s INT AS (v + 2) STORED);
-- @start

INSERT INTO t (v) VALUES (1);
SET binlog_row_image = MINIMAL;
UPDATE t SET v = 5;
-- @expect c t v=1 g=2 s=3
-- @expect u t v=5 g=6 s=7
