-- TIME is a duration, which can be negative or longer than a day.
-- Report: https://github.com/osheroff/mysql-binlog-connector-java/issues/154

CREATE TABLE t (id INT PRIMARY KEY, a TIME, b TIME, c TIME);
-- @start

INSERT INTO t VALUES (1, '-00:00:01', '-838:59:59', '838:59:59');
-- @expect c t id=1 a=-1s b=-838h59m59s c=838h59m59s
