-- With log_bin_compress, row events have other types. They must not be skipped.
-- Report: https://github.com/pingcap/dm/issues/2192

-- @only mariadb
-- @global log_bin_compress=ON
-- @global log_bin_compress_min_len=10
CREATE TABLE t (id INT PRIMARY KEY, v TEXT);
-- @start

INSERT INTO t VALUES (1, REPEAT('a', 500));
UPDATE t SET v = REPEAT('b', 500);
DELETE FROM t;
-- @expect c t id=1 v='aaaa...
-- @expect u t id=1 v='bbbb...
-- @expect d t id=1 v='bbbb...
