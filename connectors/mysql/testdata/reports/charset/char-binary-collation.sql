-- CHAR with a binary collation is not padded.
-- Derived from: https://github.com/vitessio/vitess/issues/9207

CREATE TABLE t (id INT PRIMARY KEY, a CHAR(99) COLLATE utf8mb4_bin, b CHAR(4) CHARSET utf16le, c CHAR(4) CHARSET ucs2);
-- @start

INSERT INTO t VALUES (1, '', '† ', '† ');
-- @expect c t id=1 a='' b='†' c='†'
