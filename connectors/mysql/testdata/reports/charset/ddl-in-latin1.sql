-- DDL is logged in the client's character set.
-- Derived from: https://github.com/julien-duponchelle/python-mysql-replication/pull/296

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET NAMES latin1;
-- @encoded latin1 ALTER TABLE t ADD größe ENUM('groß')
INSERT INTO t VALUES (1, 1, 1);
-- @expect c t id=1 v=1 größe='groß'
