-- With innodb_native_foreign_keys, a new MySQL leaves cascades out of the log as older ones do.
-- Derived from: https://github.com/dbtrail/dbtrail/issues/548

-- @only mysql
-- @own-server --innodb-native-foreign-keys=ON
CREATE TABLE parent (id INT PRIMARY KEY);
CREATE TABLE line_items (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES parent (id) ON DELETE CASCADE);
INSERT INTO parent VALUES (1);
INSERT INTO line_items VALUES (7, 1);
-- @start
-- @expect r parent id=1
-- @expect r line_items id=7 p=1

DELETE FROM parent;
-- @expect d parent id=1
-- @expect d line_items id=7 p=1
