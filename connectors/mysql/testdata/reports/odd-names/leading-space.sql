-- Names of columns begin with a space, as after the import of a CSV file.
-- Derived from: https://github.com/Apicurio/apicurio-registry/issues/3612

CREATE TABLE t (id INT PRIMARY KEY, ` v` INT, v INT, ` w?` INT);
INSERT INTO t VALUES (1, 2, 3, 4);
-- @start
INSERT INTO t VALUES (2, 2, 3, 4);
-- @expect r t id=1  v=2 v=3  w?=4
-- @expect c t id=2  v=2 v=3  w?=4
