// Command checker is a connector plugin for tests and benchmarks. It uses only the public SDK.
//
// Each partition of its source emits 0, 1, 2, …, and stores the next number as its source offset. A test can therefore
// find lost, duplicated and reordered records. Each sink task appends one line per record to its own file, and syncs
// the file before it acknowledges the records. A second source writes down which calls it gets.
package main

import "github.com/penstockio/penstock/connect-api/serve"

const version = "1.0.0"

func main() { serve.Main(source, sink, slotSource) }
