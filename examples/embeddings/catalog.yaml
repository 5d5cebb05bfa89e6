# Keeps a product catalog searchable by meaning. docs/pipelines/embeddings.md has the steps.
#
#     penstock sync -f examples/embeddings/catalog.yaml --data-dir ./state
name: catalog
source:
  url: mysql://penstock:penstock@127.0.0.1:3306/catalog
targets:
  search:
    url: elasticsearch+http://127.0.0.1:9200
models:
  small: {url: "http://127.0.0.1:8080/v1", model: all-MiniLM-L6-v2}
tables:
  - match: products
    vectors:
      meaning: {model: small, text: 'row.title + "\n" + row.description'}
