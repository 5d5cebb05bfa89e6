-- A key changes under NOBLOB where the key is a prefix of a text.
-- Manual: binlog_row_image

CREATE TABLE t (k TEXT, v INT, PRIMARY KEY (k(3)));
-- @start

SET binlog_row_image = NOBLOB;
INSERT INTO t VALUES ('abcdef', 1);
UPDATE t SET v = 2;
-- @expect c t k='abcdef' v=1
-- @expect u t k='abcdef' v=2
