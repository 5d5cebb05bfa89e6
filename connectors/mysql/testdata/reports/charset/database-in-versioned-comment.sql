-- A database's character set is changed within a versioned comment.
-- Report: https://github.com/debezium/debezium/pull/7786

-- @start

ALTER DATABASE shop /*!40100 DEFAULT CHARACTER SET cp1251 */;
CREATE TABLE t (id INT PRIMARY KEY, v TEXT);
INSERT INTO t VALUES (1, 'ж');
-- @expect c t id=1 v='ж'
