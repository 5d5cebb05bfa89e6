-- A skipped versioned comment contains another comment.
-- Manual: comments

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
ALTER TABLE t /*!999999 ADD x INT /* why */ , */ CHANGE v w INT;
INSERT INTO t VALUES (1, 1);
CREATE INDEX i ON t (w);
-- @start

-- @expect c t id=1 w=1
