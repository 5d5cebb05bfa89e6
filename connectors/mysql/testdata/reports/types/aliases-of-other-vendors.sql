-- Types have the names that other databases use.
-- Report: https://github.com/zendesk/maxwell/pull/861

-- @start

CREATE TABLE t (id INT PRIMARY KEY, a FIXED(4, 2), b LONG VARBINARY, c LONG, d NATIONAL CHARACTER VARYING(3), e FLOAT8);
INSERT INTO t VALUES (1, 1.5, 'a', 'b', 'é', 0.1);
-- @expect c t id=1 a=1.50 b=0x61 c='b' d='é' e=0.1
