-- A column was replaced by a copy of another type, and the reader failed at the dropped one.
-- Report: https://github.com/2ndQuadrant/bdr/issues/300

CREATE TABLE t (id int PRIMARY KEY, name int UNIQUE);
-- @start
-- @stop

BEGIN;
INSERT INTO t VALUES (1, 7);
ALTER TABLE t ADD copy text UNIQUE;
UPDATE t SET copy = name;
ALTER TABLE t DROP name;
ALTER TABLE t RENAME copy TO name;
INSERT INTO t VALUES (2, 'b');
COMMIT;
-- @start
-- @expect c t id=1 name=7
-- @expect u t id=1 name=7 copy='7'
-- @expect c t id=2 name='b'
