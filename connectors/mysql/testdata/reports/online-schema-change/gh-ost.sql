-- gh-ost fills an altered copy that is not captured, and swaps it with the table.
-- Report: https://github.com/apache/flink-cdc/pull/3668

-- @config table.include.list=shop.t
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (5, 5);
-- @expect c t id=5 v=5

create /* gh-ost */ table `shop`.`_t_gho` like `shop`.`t`;
alter /* gh-ost */ table `shop`.`_t_gho` ADD w INT;
insert /* gh-ost */ ignore into _t_gho (id, v) select id, v from t;
create /* gh-ost */ table _t_del (id int primary key);
drop /* gh-ost */ table if exists _t_del;
rename /* gh-ost */ table `shop`.`t` to `shop`.`_t_del`, `shop`.`_t_gho` to `shop`.`t`;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
-- @replay
