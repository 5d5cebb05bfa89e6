-- Columns have the names of functions and keywords, without quotes.
-- Report: https://github.com/debezium/debezium/pull/7786

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t CHANGE v sum INT, ADD first INT FIRST, ADD after INT AFTER first, ADD 1st INT;
INSERT INTO t VALUES (1, 2, 3, 4, 5);
-- @expect c t first=1 after=2 id=3 sum=4 1st=5
