-- The character set binary turns text columns into binary ones.
-- Derived from: https://github.com/zendesk/maxwell/issues/98

-- @start

CREATE TABLE t (id INT PRIMARY KEY, a CHAR(2), b VARCHAR(2), c TEXT) CHARSET binary;
INSERT INTO t VALUES (1, 'a', X'ff', X'fe');
-- @expect c t id=1 a=0x6100 b=0xff c=0xfe
