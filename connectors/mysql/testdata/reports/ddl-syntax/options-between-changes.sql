-- Table options without commas stand between changes of columns.
-- Report: https://github.com/zendesk/maxwell/pull/113

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t ADD w INT, AUTO_INCREMENT = 5 ENGINE = InnoDB, MODIFY v BIGINT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
