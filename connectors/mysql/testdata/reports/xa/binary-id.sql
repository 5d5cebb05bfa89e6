-- An XID has odd bytes and a large format.
-- Manual: XA

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

XA START X'00ff27', X'AB', 2147483647;
INSERT INTO t VALUES (1, 1);
XA END X'00ff27', X'AB', 2147483647;
XA PREPARE X'00ff27', X'AB', 2147483647;
-- @restart
XA COMMIT X'00ff27', X'AB', 2147483647;
-- @expect c t id=1 v=1
