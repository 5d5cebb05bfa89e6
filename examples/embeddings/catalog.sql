-- A product catalog for catalog.yaml, in MySQL or MariaDB: mysql -u root < examples/embeddings/catalog.sql
CREATE DATABASE catalog;
CREATE USER IF NOT EXISTS penstock IDENTIFIED BY 'penstock';
GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO penstock;
USE catalog;

CREATE TABLE products (id INT PRIMARY KEY, title VARCHAR(100) NOT NULL, description TEXT, stock INT NOT NULL);
INSERT INTO products VALUES
  (1, 'Harbor', 'A waterproof jacket with a hood and taped seams.', 12),
  (2, 'Ember', 'A cast iron skillet for searing steaks.', 30),
  (3, 'Drift', 'Wireless headphones that cancel the noise of trains and planes.', 8),
  (4, 'Summit', 'Leather boots with a firm grip on rocky trails.', 15),
  (5, 'Crema', 'A compact espresso machine with a milk frother.', 4),
  (6, 'Nimbus', 'A memory foam pillow that supports the neck.', 22),
  (7, 'Sprout', 'A set of trowels and shears for the garden.', 17),
  (8, 'Atlas', 'A plain canvas bag.', 40);
