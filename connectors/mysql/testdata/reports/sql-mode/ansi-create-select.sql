-- In ANSI mode, the definition that the server writes for CREATE TABLE ... SELECT has another form.
-- Report: https://github.com/mysql/mysql-server/pull/347

-- @start

SET sql_mode = 'ANSI';
CREATE TABLE t (PRIMARY KEY (id)) AS SELECT 1 AS id, 1 AS v;
-- @expect c t id=1 v=1
