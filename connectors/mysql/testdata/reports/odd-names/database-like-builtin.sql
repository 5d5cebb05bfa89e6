-- A database of the user is named SYS, which is not the server's sys.
-- Derived from: https://github.com/airbytehq/airbyte/pull/34580

-- @config database.include.list=shop,SYS
CREATE DATABASE SYS;
CREATE TABLE SYS.t (id INT PRIMARY KEY);
INSERT INTO SYS.t VALUES (1);
-- @start
INSERT INTO SYS.t VALUES (2);
-- @expect r SYS.t id=1
-- @expect c SYS.t id=2
