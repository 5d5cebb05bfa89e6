-- With the mixed format, a simple delete is logged as a statement.
-- Report: https://github.com/rusuly/MySqlCdc/issues/18

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

SET binlog_format = MIXED;
/* cleanup */ delete from `shop`.`t` wHeRe id = 1;
-- @refused binlog_format
