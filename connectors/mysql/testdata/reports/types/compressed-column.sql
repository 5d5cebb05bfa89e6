-- Compressed columns have their own types in the log. Short values are stored uncompressed behind a header.
-- Report: https://github.com/pingcap/tiflow/issues/5141

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(255) COMPRESSED CHARSET latin1, b TEXT COMPRESSED);
-- @start

INSERT INTO t VALUES (1, 'é', REPEAT('b', 900));
SET column_compression_zlib_wrap = ON;
INSERT INTO t VALUES (2, '', REPEAT('c', 900));
-- @expect c t id=1 a='é' b='bbbb...
-- @expect c t id=2 a='' b='cccc...
