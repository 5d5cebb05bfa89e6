-- An ENUM becomes text while the connector is behind.
-- Derived from: https://github.com/github/gh-ost/issues/642

CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a', 'b'));
-- @start

-- @stop
INSERT INTO t VALUES (1, 1);
ALTER TABLE t MODIFY e VARCHAR(5);
INSERT INTO t VALUES (2, 2);
-- @start

-- @expect c t id=1 e='a'
-- @expect c t id=2 e='2'
