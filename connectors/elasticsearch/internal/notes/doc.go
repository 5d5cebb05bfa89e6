// Package notes has what the sink stores in the mapping of an index, so that it outlasts tasks and goes with the documents.
// It sends no requests. The notes are the members of _meta.penstock:
//
//	histories      {"orders": {"lBeNzD5FSTKxFGcPuVVuGg": 0, "Zk3nQ0mUQUOu0X8y3bHT2w": 1}}
//	keys           {"orders": {"connector": "search", "fields": [[{"name": "id", "form": "number"}]]}}
//	columns        {"orders": {"names": ["id", "total"], "partition": 0, "offset": 7, "time": 1700000000000}}
//	loss           {"connector": "search", "index": "orders", "what": "was deleted…", "at": "2026-01-31T10:00:00Z"}
//	identity       "1769853600000/lBeNzD5FSTKxFGcPuVVuGg/"
//	from_snapshot  true
//	mended         {"connector": "search", "warnings": ["index orders has lost documents"]}
//
// Elasticsearch replaces _meta as a whole, so a note can be lost to another writer; see [Kept]. A note that somebody has
// spoiled counts as missing.
package notes
