-- A table is made like a template that was changed in another database.
-- Derived from: https://github.com/julien-duponchelle/python-mysql-replication/issues/118

CREATE DATABASE other;
CREATE TABLE other.p (id INT PRIMARY KEY);
-- @start

-- @stop
ALTER TABLE other.p ADD v INT;
CREATE TABLE t LIKE other.p;
INSERT INTO t VALUES (1, 1);
CREATE INDEX i ON t (v);
-- @start

-- @expect c t id=1 v=1
