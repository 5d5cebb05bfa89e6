-- A user gets a second password.
-- Report: https://github.com/airbytehq/airbyte/issues/50865

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

CREATE USER cdc IDENTIFIED BY 'a';
ALTER USER cdc IDENTIFIED BY 'b' RETAIN CURRENT PASSWORD;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
