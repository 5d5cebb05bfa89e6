-- A statement changes over 16 databases. Its event then has the count 254 and no names.
-- Report: https://github.com/pingcap/dm/issues/1275

-- @only mysql
-- @repeat 17 CREATE DATABASE d$i
-- @repeat 17 CREATE TABLE d$i.u (id INT)
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

DROP TABLE d1.u, d2.u, d3.u, d4.u, d5.u, d6.u, d7.u, d8.u, d9.u, d10.u, d11.u, d12.u, d13.u, d14.u, d15.u, d16.u, d17.u;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
