-- A VARBINARY keeps zero bytes and spaces at its end, and is not padded.
-- Report: https://github.com/go-mysql-org/go-mysql/issues/477

CREATE TABLE t (id INT PRIMARY KEY, a VARBINARY(9), b VARBINARY(9), c BLOB);
-- @start

INSERT INTO t VALUES (1, X'ff0000', X'6120', '');
-- @expect c t id=1 a=0xff0000 b=0x6120 c=0x
