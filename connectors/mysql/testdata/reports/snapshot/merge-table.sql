-- Rows are written through a MERGE table.
-- Manual: MERGE

-- @no-replica the log names the MERGE table, and not the one that gets the row
CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE = MyISAM;
CREATE TABLE m (id INT PRIMARY KEY, v INT) ENGINE = MERGE UNION = (t) INSERT_METHOD = LAST;
-- @config table.include.list=shop.t
-- @start

INSERT INTO m VALUES (1, 1);
-- @warning MERGE shop.m
