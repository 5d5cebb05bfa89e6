-- A name begins with digits. The connector is behind.
-- Report: https://github.com/zendesk/maxwell/issues/1904

-- @start
-- @stop
CREATE TABLE shop.2022_t (1d INT PRIMARY KEY, 2e INT, 0x INT);
INSERT INTO 2022_t VALUES (1, 2, 3);
ALTER TABLE 2022_t ADD later INT;
-- @start
-- @expect c 2022_t 1d=1 2e=2 0x=3
