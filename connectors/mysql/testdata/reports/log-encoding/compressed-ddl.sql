-- With log_bin_compress, DDL is compressed too.
-- Report: https://github.com/go-mysql-org/go-mysql/pull/786

-- @only mariadb
-- @global log_bin_compress=ON
-- @global log_bin_compress_min_len=10
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t ADD w INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
-- @replay
