-- The server runs a versioned comment only if its own version is high enough.
-- Derived from: https://github.com/zendesk/maxwell/issues/625

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

/*!40000 ALTER TABLE t ADD w INT */ /*!999999 , DROP v */;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
