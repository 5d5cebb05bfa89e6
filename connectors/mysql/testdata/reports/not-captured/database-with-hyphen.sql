-- A database that nobody captures has a name that needs quotes.
-- Report: https://github.com/eventuate-local/eventuate-local/issues/6

CREATE DATABASE `some-thing`;
CREATE TABLE `some-thing`.`a-b` (id INT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
