-- A snapshot reads a table whose name and key are reserved words.
-- Report: https://github.com/apache/flink-cdc/pull/1709

CREATE TABLE `order` (`key` CHAR(1) PRIMARY KEY);
INSERT INTO `order` VALUES ('a');
-- @start
-- @expect r order key='a'
