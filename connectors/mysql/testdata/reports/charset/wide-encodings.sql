-- CHAR columns in UTF-16 and UTF-32 have padding of several bytes, and characters beyond 16 bits.
-- Derived from: https://github.com/apache/flink-cdc/issues/1166

CREATE TABLE t (id INT PRIMARY KEY, a CHAR(4) CHARSET utf16, b CHAR(4) CHARSET utf16le, c CHAR(4) CHARSET utf32);
-- @start

INSERT INTO t VALUES (1, '😀†', '😀†', '😀†');
-- @expect c t id=1 a='😀†' b='😀†' c='😀†'
