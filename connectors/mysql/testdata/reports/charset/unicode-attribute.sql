-- The attributes UNICODE and ASCII stand for ucs2 and latin1.
-- Report: https://github.com/debezium/debezium/pull/7786

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t MODIFY v VARCHAR(9) UNICODE, ADD w VARCHAR(9) ASCII;
INSERT INTO t VALUES (1, 'ж', 'é');
-- @expect c t id=1 v='ж' w='é'
