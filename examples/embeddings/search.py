"""Prints the products whose meaning is nearest to a question. It needs nothing but Python.

    python examples/embeddings/search.py "something to keep me dry"
"""

import argparse
import json
import urllib.request
from typing import Any


def post(url: str, body: dict[str, Any]) -> Any:
    request = urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"})
    with urllib.request.urlopen(request) as response:
        return json.load(response)


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("question")
parser.add_argument("--model-url", default="http://127.0.0.1:8080/v1")
parser.add_argument("--search-url", default="http://127.0.0.1:9200")
args = parser.parse_args()

# A question must be embedded by the same model as the products.
vector = post(args.model_url + "/embeddings", {"model": "all-MiniLM-L6-v2", "input": [args.question]})["data"][0]["embedding"]
search = {"knn": {"field": "meaning", "query_vector": vector, "k": 3, "num_candidates": 100}, "_source": ["title", "description"]}
for hit in post(args.search_url + "/products/_search", search)["hits"]["hits"]:
    print(f"{hit['_score']:.2f}  {hit['_source']['title']}: {hit['_source']['description']}")
