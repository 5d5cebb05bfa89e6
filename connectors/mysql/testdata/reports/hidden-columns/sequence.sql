-- A column takes its default from a sequence. The log shows the sequence as a table with rows.
-- Report: https://github.com/debezium/debezium/pull/1896

-- @only mariadb
CREATE SEQUENCE old NOCACHE;
-- @start

CREATE SEQUENCE s NOCACHE;
CREATE TABLE t (id INT PRIMARY KEY DEFAULT NEXTVAL(s), v INT DEFAULT (NEXT VALUE FOR old));
INSERT INTO t VALUES (), ();
ALTER SEQUENCE s RESTART 10;
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
