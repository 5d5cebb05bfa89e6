-- A snapshot reads a table of Aria, and then one of InnoDB.
-- Manual: storage engines

-- @only mariadb
CREATE TABLE a (id INT NOT NULL) ENGINE = Aria;
INSERT INTO a VALUES (1);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
-- @expect r a id=1
INSERT INTO a VALUES (2);
-- @expect c a id=2
