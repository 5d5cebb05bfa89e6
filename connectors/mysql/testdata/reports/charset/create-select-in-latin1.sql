-- The server writes CREATE TABLE in UTF-8 for a latin1 session.
-- Manual: CREATE TABLE ... SELECT

CREATE TABLE a (id INT PRIMARY KEY, größe ENUM('groß', 'klein'));
INSERT INTO a VALUES (1, 1);
-- @start

-- @expect r a id=1 größe='groß'
SET NAMES latin1;
CREATE TABLE t (PRIMARY KEY (id)) SELECT * FROM a;
-- @expect c t id=1 größe='groß'
