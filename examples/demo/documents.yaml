name: search
source:
  url: mysql://penstock:penstock@127.0.0.1:${DB_PORT}/shop
documents:
  orders:
    root: orders
    embed:
      customer: {table: customers, on: {customer_id: id}, columns: [name, email]}
      product: {table: products, on: {product_id: id}, mapping: {name: {analyzer: simple}}}
targets:
  search: {url: "elasticsearch+${ELASTICSEARCH_URL}"}
