-- Columns have character sets that common libraries lack or map differently.
-- Derived from: https://github.com/zendesk/maxwell/issues/2126

CREATE TABLE t (id INT PRIMARY KEY, a TEXT CHARSET dec8, b TEXT CHARSET swe7, c TEXT CHARSET armscii8, d TEXT CHARSET sjis);
-- @start

INSERT INTO t VALUES (1, 'Œ', 'ä', 'Ա', X'8160');
-- @expect c t id=1 a='Œ' b='ä' c='Ա' d='〜'
