-- A captured database has a hyphen in its name, which topics allow.
-- Report: https://github.com/DataLinkDC/dinky/issues/1911

-- @show topic
-- @config database.include.list=my-shop
CREATE DATABASE `my-shop`;
USE `my-shop`;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c my-shop.t [test.my-shop.t] id=1 v=1
