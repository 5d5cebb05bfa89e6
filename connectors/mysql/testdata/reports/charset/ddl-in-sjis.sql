-- In Shift JIS, the second byte of a character can look like a backslash.
-- Derived from: https://github.com/julien-duponchelle/python-mysql-replication/pull/296

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET NAMES sjis;
-- @encoded shift_jis ALTER TABLE t ADD w ENUM('表', 'ソ') COMMENT '能'
INSERT INTO t VALUES (1, 1, 2);
-- @expect c t id=1 v=1 w='ソ'
