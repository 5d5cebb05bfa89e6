-- Changes of children with columns of their own were decoded with the columns of another child.
-- Report: https://github.com/PeerDB-io/peerdb/issues/3935

CREATE TABLE payment (id int PRIMARY KEY);
CREATE TABLE card (number text, PRIMARY KEY (id)) INHERITS (payment);
CREATE TABLE cash (coins int, notes int, PRIMARY KEY (id)) INHERITS (payment);
-- @start
INSERT INTO card VALUES (1, 'a');
INSERT INTO cash VALUES (2, 3, 4);
DELETE FROM payment;
-- @expect c card id=1 number='a'
-- @expect c cash id=2 coins=3 notes=4
-- @expect d card id=1 number=null
-- @expect d cash id=2 coins=null notes=null
