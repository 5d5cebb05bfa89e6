-- A MyISAM row stays after XA ROLLBACK.
-- Manual: storage engines

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE = MyISAM;
CREATE TABLE u (id INT PRIMARY KEY);
-- @start
XA START 'a';
INSERT INTO u VALUES (1);
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
XA ROLLBACK 'a';
-- @expect c t id=1 v=1
