-- A UTF-8 session sends a comment in GBK.
-- Report: https://github.com/apecloud/mysql-binlog-connector-rust/issues/36

-- @only mariadb
-- @start
-- @stop
SET sql_mode = '';
-- @encoded gbk CREATE TABLE t (id INT PRIMARY KEY COMMENT '用户ID', v INT COMMENT '用户')
INSERT INTO t VALUES (1, 1);
ALTER TABLE t ADD w INT;
-- @start
-- @expect c t id=1 v=1
