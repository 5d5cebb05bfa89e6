-- Two tables have the same name when database and table are joined with a dot.
-- Report: https://github.com/risingwavelabs/risingwave/issues/27005

-- @show source.db
-- @config database.include.list=a.*
CREATE DATABASE a;
CREATE DATABASE `a.b`;
CREATE TABLE a.`b.c` (x INT PRIMARY KEY);
CREATE TABLE `a.b`.c (y INT PRIMARY KEY);
-- @start

-- @restart
INSERT INTO a.`b.c` VALUES (1);
INSERT INTO `a.b`.c VALUES (2);
-- @expect c a.b.c [a] x=1
-- @expect c a.b.c [a.b] y=2
