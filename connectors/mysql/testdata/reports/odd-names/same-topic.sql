-- Two Chinese table names give the same topic, where equal keys replace each other. That needs a warning.
-- Report: https://github.com/debezium/debezium/pull/618

-- @no-replica the tables share a topic
-- @show topic
CREATE TABLE 订单 (id INT PRIMARY KEY, v INT);
CREATE TABLE 客户 (id INT PRIMARY KEY, w TEXT);
-- @start
INSERT INTO 订单 VALUES (1, 1);
INSERT INTO 客户 VALUES (1, 'a');
-- @expect c 订单 ...
-- @expect c 客户 ...
-- @warning topic
