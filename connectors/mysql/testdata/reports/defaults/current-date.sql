-- An existing table has CURDATE() as a default, which MariaDB shows without parentheses.
-- Report: https://github.com/airbytehq/airbyte/issues/14745

CREATE TABLE t (id INT PRIMARY KEY, d DATE NOT NULL DEFAULT (CURDATE()));
-- @start

INSERT INTO t VALUES (1, '2020-01-02');
-- @expect c t id=1 d=2020-01-02
