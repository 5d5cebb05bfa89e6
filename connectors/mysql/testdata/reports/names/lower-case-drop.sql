-- With lower_case_table_names, a table is created, dropped and truncated in different spellings.
-- Report: https://github.com/zendesk/maxwell/issues/223

-- @own-server --lower-case-table-names=1
-- @config skipped.operations=none
-- @start

CREATE TABLE T (x INT);
DROP TABLE t;
CREATE TABLE IF NOT EXISTS T (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

TRUNCATE SHOP.T;
-- @expect t t
