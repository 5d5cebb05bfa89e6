-- The digits of a bytea were taken for its bytes.
-- Report: https://github.com/dimitri/pgcopydb/issues/232

CREATE TABLE t (id int PRIMARY KEY, v bytea);
-- @start
INSERT INTO t VALUES (1, '\xdeadbeef'), (2, ''), (3, '\x005c4e');
-- @expect c t id=1 v=0xdeadbeef
-- @expect c t id=2 v=0x
-- @expect c t id=3 v=0x005c4e
