-- A column inherits gbk from its table. The log has its bytes unconverted.
-- Report: https://github.com/ClickHouse/ClickHouse/issues/21815

CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(9)) CHARSET gbk;
-- @start

INSERT INTO t VALUES (1, '测试');
-- @expect c t id=1 v='测试'
