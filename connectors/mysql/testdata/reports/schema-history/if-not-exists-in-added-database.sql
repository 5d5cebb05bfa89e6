-- A newly captured application runs its old CREATE TABLE IF NOT EXISTS.
-- Derived from: https://github.com/pingcap/dm/issues/1697

CREATE DATABASE other;
-- @start

CREATE TABLE other.t (id INT PRIMARY KEY, e ENUM('new', 'paid'));
ALTER TABLE other.t MODIFY e ENUM('new', 'failed', 'paid');
-- @config database.include.list=shop,other
-- @restart
CREATE TABLE IF NOT EXISTS other.t (id INT PRIMARY KEY, e ENUM('new', 'paid'));
INSERT INTO other.t VALUES (1, 'failed');
-- @expect c other.t id=1 e='failed'
