-- MySQL 8.0 shows question marks for some labels, and only the table map has them as they are.
-- Manual: binlog_row_metadata

-- @global binlog_row_metadata=FULL
CREATE TABLE t (id INT PRIMARY KEY, e ENUM('why?', '😀'), s SET('a', '🎉!')) CHARSET utf8mb4;
-- @start
INSERT INTO t VALUES (1, 2, 3), (2, 1, 0);
-- @expect c t id=1 e='😀' s='a,🎉!'
-- @expect c t id=2 e='why?' s=''
