CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE DOMAIN price AS numeric(8,2);
CREATE TABLE types (
  id serial PRIMARY KEY, changed timestamp NOT NULL, mood mood NOT NULL,
  i2 smallint, i8 bigint, object oid, yes boolean, one bit(1), f4 real, f8 double precision,
  n2 numeric(2), n4 numeric(4), n9 numeric(9), n18 numeric(18), n30 numeric(30), n10_2 numeric(10,2),
  n30_10 numeric(30,10), unbounded numeric, price price,
  c char(4), vc varchar(10), t text, j json, jb jsonb, u uuid, x xml, b bytea,
  d date, tm time, tmz timetz, ts timestamp, tsz timestamptz);
INSERT INTO types VALUES
  (1, '2020-01-01 00:00:00', 'sad', -32768, -9223372036854775808, 4000000000, true, '1', 1.5, 0.1,
   -99, 9999, 999999999, -999999999999999999, 123456789012345678901234567890, -0.05,
   -12345678901234567890.0123456789, 1.50, 12.5,
   'ab', 'é€😀', '', '{"a":  1}', '{"a":  1}', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '<a/>', '\x00ff',
   '1969-12-31', '12:34:56.789123', '12:34:56+02', '2021-10-31 02:30:00.123456', '1969-12-31 23:59:59+00'),
  (2, '2020-01-01 00:00:00', 'glad', 0, 0, 0, false, '0', 'NaN', '-Infinity',
   0, 0, 0, 0, 0, 0, 0, 0, 0,
   '', '', 'x', 'null', '[]', NULL, NULL, '',
   '0001-01-01', '23:59:59.999', '12:00:00-05:30', '2021-03-28 02:30:00', '2200-06-01 00:00:00+05:30');
INSERT INTO types (id, changed, mood, d) VALUES (3, '2020-07-01 10:00:00.123456', 'sad', '9999-12-31');
