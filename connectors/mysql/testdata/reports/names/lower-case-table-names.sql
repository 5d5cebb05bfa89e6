-- With lower_case_table_names, DDL has names as typed, and table maps have them in lower case.
-- Report: https://github.com/pingcap/dm/issues/1646

-- @own-server --lower-case-table-names=1
-- @start

CREATE TABLE SHOP.T (id INT PRIMARY KEY, v INT);
ALTER TABLE Shop.t ADD w INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
-- @replay
