-- Flink SQL: the number of orders and their quantity for each product.
--
--     sql-client.sh -f examples/streams/sales.sql
SET 'execution.checkpointing.interval' = '1s';

-- After a crash the source may send changes again. With this and the primary key, they count once.
SET 'table.exec.source.cdc-events-duplicate' = 'true';

CREATE TABLE orders (
  id INT,
  product_id INT NOT NULL,
  quantity INT NOT NULL,
  PRIMARY KEY (id) NOT ENFORCED
) WITH (
  'connector' = 'kafka',
  'topic' = 'shop.shop.orders',
  'properties.bootstrap.servers' = '127.0.0.1:9092',
  'properties.group.id' = 'sales',
  'scan.startup.mode' = 'earliest-offset',
  'format' = 'debezium-avro-confluent',
  'debezium-avro-confluent.url' = 'http://127.0.0.1:8083'
);

CREATE TABLE sales (
  product_id INT,
  orders BIGINT,
  quantity BIGINT,
  PRIMARY KEY (product_id) NOT ENFORCED
) WITH (
  'connector' = 'upsert-kafka',
  'topic' = 'sales',
  'properties.bootstrap.servers' = '127.0.0.1:9092',
  'properties.transaction.timeout.ms' = '600000',
  'sink.delivery-guarantee' = 'exactly-once',
  'sink.transactional-id-prefix' = 'sales',
  'key.format' = 'avro-confluent',
  'key.avro-confluent.url' = 'http://127.0.0.1:8083',
  'value.format' = 'avro-confluent',
  'value.avro-confluent.url' = 'http://127.0.0.1:8083'
);

INSERT INTO sales
SELECT product_id, COUNT(*), SUM(CAST(quantity AS BIGINT)) FROM orders GROUP BY product_id;
