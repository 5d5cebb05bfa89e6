-- A foreign key sets a column to null, and the server does not log it.
-- Report: https://github.com/dbtrail/dbtrail/issues/553

-- @only mariadb
CREATE TABLE parent (id INT PRIMARY KEY);
CREATE TABLE line_items (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES parent (id) ON DELETE SET NULL);
INSERT INTO parent VALUES (1);
INSERT INTO line_items VALUES (7, 1);
-- @start
-- @expect r parent id=1
-- @expect r line_items id=7 p=1

DELETE FROM parent;
-- @expect d parent id=1
-- @expect u line_items id=7 p=null
