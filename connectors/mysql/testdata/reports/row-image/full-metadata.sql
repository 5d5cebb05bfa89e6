-- With full metadata, the table map lists labels only for the ENUM and SET columns among the others.
-- Report: https://github.com/apecloud/mysql-binlog-connector-rust/pull/31

-- @global binlog_row_metadata=FULL
CREATE TABLE t (id INT PRIMARY KEY, y YEAR, e ENUM('a', 'b'), u INT UNSIGNED, s SET('x', 'y'), c CHAR(1), n INT);
-- @start

INSERT INTO t VALUES (1, 2000, 'b', 4294967295, 'x,y', 'é', -1);
-- @expect c t id=1 y=2000 e='b' u=4294967295 s='x,y' c='é' n=-1
