-- Without strict mode, a VARCHAR that is too long becomes a TEXT.
-- Manual: silent column specification changes

-- @start

SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(70000));
INSERT INTO t VALUES (1, 'a');
-- @expect c t id=1 v='a'
