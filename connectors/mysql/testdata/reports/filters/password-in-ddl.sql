-- A statement of several lines creates a user. MariaDB logs the password as typed.
-- Derived from: https://github.com/debezium/debezium/pull/3951

-- @config include.schema.changes=true
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @expect anything

/* admin */ CREATE
  USER cdc IDENTIFIED BY 'hunter2';
-- @secret hunter2
