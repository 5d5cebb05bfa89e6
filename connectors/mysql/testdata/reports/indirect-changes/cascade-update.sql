-- A cascade follows a changed key, and the server does not log it.
-- Report: https://github.com/Shopify/ghostferry/issues/289

-- @only mariadb
CREATE TABLE parent (id INT PRIMARY KEY);
CREATE TABLE line_items (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES parent (id) ON UPDATE CASCADE);
INSERT INTO parent VALUES (1);
INSERT INTO line_items VALUES (7, 1);
-- @start
-- @expect r parent id=1
-- @expect r line_items id=7 p=1

UPDATE parent SET id = 2;
-- @expect d parent id=1
-- @expect c parent id=2
-- @expect u line_items id=7 p=2
