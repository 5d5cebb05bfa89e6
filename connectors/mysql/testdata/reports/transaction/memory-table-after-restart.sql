-- A restart empties a MEMORY table. The server logs that as a statement, although it logs rows.
-- Derived from: https://github.com/zendesk/maxwell/issues/439

-- @own-server
-- @config skipped.operations=none
CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE = MEMORY;
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

-- @restart-server
INSERT INTO t VALUES (2, 2);
-- @expect t t
-- @expect c t id=2 v=2
