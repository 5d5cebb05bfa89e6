-- A captured database is dropped.
-- Manual: DROP DATABASE

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
DROP DATABASE shop;
-- @warning shop
