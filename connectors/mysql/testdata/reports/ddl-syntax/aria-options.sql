-- A table has options of the Aria engine.
-- Report: https://github.com/alibaba/canal/issues/699

-- @only mariadb
-- @start

CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE=Aria PAGE_CHECKSUM=0 TRANSACTIONAL=1 ROW_FORMAT=PAGE;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
