-- An ENUM column is dropped before its rows are read.
-- Report: https://github.com/vitessio/vitess/issues/20175

CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a', 'b'));
-- @start
-- @stop
INSERT INTO t VALUES (1, 'b');
ALTER TABLE t DROP e;
-- @start
-- @expect c t id=1 e='b'
