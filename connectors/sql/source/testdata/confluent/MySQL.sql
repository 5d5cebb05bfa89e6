CREATE TABLE types (
  id int AUTO_INCREMENT PRIMARY KEY, changed datetime(6) NOT NULL, mood enum('sad', 'glad') NOT NULL,
  i1 tinyint, u1 tinyint unsigned, i2 smallint, u2 smallint unsigned, i3 mediumint, u3 mediumint unsigned,
  u4 int unsigned, i8 bigint, yes boolean, one bit(1), f4 float, f8 double,
  n4 numeric(4), n10_2 decimal(10,2), u10_2 decimal(10,2) unsigned, n30_10 decimal(30,10),
  c char(4), vc varchar(10), t text, s set('a', 'b'), j json, b binary(2), vb varbinary(4), lb longblob,
  d date, y year, tm time(3), ts datetime(6)) CHARACTER SET utf8mb4;
INSERT INTO types VALUES
  (1, '2020-01-01 00:00:00', 'sad', -128, 255, -32768, 65535, -8388608, 16777215,
   4294967295, -9223372036854775808, true, 1, 1.5, 0.1,
   9999, -0.05, 1.5, -12345678901234567890.0123456789,
   'ab', 'é€😀', '', 'a,b', '{"a": 1}', 'a', x'00ff', '',
   '1969-12-31', 2024, '12:34:56.789', '1969-12-31 23:59:59'),
  (2, '2020-01-01 00:00:00', 'glad', 0, 0, 0, 0, 0, 0, 0, 0, false, 0, 0, 1e300, 0, 0, 0, 0,
   '', '', 'x', '', '[]', '', '', 'x', '9999-12-31', 1901, '23:59:59.999', '2200-06-01 00:00:00');
INSERT INTO types (id, changed, mood) VALUES (3, '2020-07-01 10:00:00.123456', 'sad');
