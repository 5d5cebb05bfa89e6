-- The snapshot of a parent also had the rows of its children.
-- Report: https://github.com/debezium/debezium/pull/5159

CREATE TABLE parent (id int PRIMARY KEY);
CREATE TABLE child (PRIMARY KEY (id)) INHERITS (parent);
INSERT INTO parent VALUES (1);
INSERT INTO child VALUES (2);
-- @start
-- @expect r parent id=1
-- @expect r child id=2
