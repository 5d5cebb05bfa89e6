-- Names contain quotes, spaces and a question mark.
-- Derived from: https://github.com/debezium/debezium/pull/158

-- @show topic
CREATE TABLE `a``b "c'` (`x``?` INT PRIMARY KEY);
-- @start

-- @restart
INSERT INTO `a``b "c'` VALUES (1);
-- @expect c a`b "c' [test.shop.a_b__c_] x`?=1
