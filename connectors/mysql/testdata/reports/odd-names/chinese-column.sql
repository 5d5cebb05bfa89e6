-- A column with a Chinese name is dropped. The connector is behind.
-- Report: https://github.com/zendesk/maxwell/issues/757

CREATE TABLE t (id INT PRIMARY KEY, ` 订单号` INT, v INT);
-- @start
-- @stop
ALTER TABLE t DROP ` 订单号`;
INSERT INTO t VALUES (1, 2);
ALTER TABLE t ADD later INT;
-- @start
-- @expect c t id=1 v=2
