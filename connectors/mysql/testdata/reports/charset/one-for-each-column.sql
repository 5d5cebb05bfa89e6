-- Each column of a table has another character set.
-- Report: https://github.com/github/gh-ost/issues/532

CREATE TABLE t (id INT PRIMARY KEY, a TEXT CHARSET big5, b TEXT CHARSET cp1251, c TEXT CHARSET euckr, d TEXT CHARSET ujis);
-- @start

INSERT INTO t VALUES (1, '中', 'ж', '한', 'あ');
-- @expect c t id=1 a='中' b='ж' c='한' d='あ'
