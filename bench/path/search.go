package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// startWarmElasticsearch starts a server and indexes some rows, since Java is slow at first. The caller has to stop it.
func startWarmElasticsearch(rows int) (*testenv.Elasticsearch, error) {
	// The options for tests turn off Java's optimizing compiler, so that it starts sooner. No user runs it like that.
	elasticsearch, err := testenv.StartElasticsearch("", "ES_JAVA_OPTS=-Xms2g -Xmx2g")
	if err != nil {
		return nil, err
	}

	if _, err := bulkLoop(elasticsearch, "warm-up", rows); err != nil {
		elasticsearch.Stop()
		return nil, err
	}
	return elasticsearch, nil
}

func searchSection(mysql *testenv.MySQL, rows, rounds int) error {
	elasticsearch, err := startWarmElasticsearch(rows / 4)
	if err != nil {
		return err
	}
	defer elasticsearch.Stop()

	printHead(fmt.Sprintf("%d rows from MySQL into Elasticsearch (its own CPU is not counted), median of %d rounds",
		rows, rounds))
	for _, c := range converters {
		results := make([]result, rounds)
		for i := range results {
			if results[i], err = toSearch(mysql, elasticsearch, rows, c.name, c.config); err != nil {
				return err
			}
		}
		typicalRound(results).print()
	}

	loop, err := bulkLoop(elasticsearch, "loop", rows)
	if err == nil {
		loop.print()
	}
	return err
}

// countDocuments refreshes an index and returns how many documents it has, or 0 if the request fails.
func countDocuments(elasticsearch *testenv.Elasticsearch, index string) int {
	_, _, _ = elasticsearch.Do("POST", "/"+index+"/_refresh", "")
	var answer struct{ Count int }
	if _, body, err := elasticsearch.Do("GET", "/"+index+"/_count", ""); err == nil {
		_ = json.Unmarshal(body, &answer)
	}
	return answer.Count
}

// toSearch copies the table into Elasticsearch with a new server, and prints the result.
func toSearch(
	mysql *testenv.MySQL, elasticsearch *testenv.Elasticsearch, rows int, name string, converters map[string]string,
) (result, error) {
	s, err := startServer("mysql", "elasticsearch")
	if err != nil {
		return result{}, err
	}
	defer s.stop()

	const index = "shop.shop.orders"
	start := time.Now()
	if err := s.create("source", sourceConfig(mysql, "orders"), converters); err != nil {
		return result{}, err
	}

	err = s.create("search", map[string]string{
		"connector.class":         "elasticsearch",
		"topics":                  index,
		"connection.url":          elasticsearch.URL,
		"transforms":              "unwrap,key",
		"transforms.unwrap.type":  "io.debezium.transforms.ExtractNewRecordState",
		"transforms.key.type":     "org.apache.kafka.connect.transforms.ExtractField$Key",
		"transforms.key.field":    "id",
		"behavior.on.null.values": "DELETE",
	}, converters)
	if err != nil {
		return result{}, err
	}

	for countDocuments(elasticsearch, index) < rows {
		if time.Since(start) > 5*time.Minute {
			return result{}, fmt.Errorf("%s: not all documents are there after 5 minutes", name)
		}
		time.Sleep(time.Second) // counting makes Elasticsearch write a segment
	}

	r := result{name: name, rows: rows, took: time.Since(start)}
	if r.cpu, r.source, err = s.cpu("elasticsearch"); err != nil {
		return result{}, err
	}

	_, _, err = elasticsearch.Do("DELETE", "/"+index, "")
	return r, err
}

// bulkLoop sends documents that resemble the table's rows, one bulk request at a time. Building them is not measured.
func bulkLoop(elasticsearch *testenv.Elasticsearch, index string, rows int) (result, error) {
	const rowsPerRequest = 2000
	var requests [][]byte
	for first := 1; first <= rows; first += rowsPerRequest {
		var request bytes.Buffer
		for i := first; i < first+rowsPerRequest && i <= rows; i++ {
			fmt.Fprintf(&request, `{"index":{"_id":"%d"}}`+"\n", i)
			fmt.Fprintf(&request, `{"id":%d,"customer":%d,"status":"shipped","amount":%d.25,`+
				`"note":"note for order number %d","created":%d,`+
				`"updated":"2026-01-12T13:46:38Z","quantity":%d,"weight":%f,"region":"FR"}`+"\n",
				i, i%50000, i%1000, i, 1768225598000+i, i%100, float64(i)/7)
		}
		requests = append(requests, request.Bytes())
	}

	start, cpu := time.Now(), process.CPU(os.Getpid())
	for _, request := range requests {
		if err := postBulk(elasticsearch.URL+"/"+index+"/_bulk", request); err != nil {
			return result{}, err
		}
	}

	took := time.Since(start)
	if got := countDocuments(elasticsearch, index); got != rows {
		return result{}, fmt.Errorf("%d documents instead of %d", got, rows)
	}
	return result{name: "a plain bulk loop", rows: rows, took: took, cpu: process.CPU(os.Getpid()) - cpu}, nil
}

// postBulk sends a bulk request. It retries whenever Elasticsearch reports an error, which usually means overload.
func postBulk(url string, request []byte) error {
	const maxAttempts = 600
	for attempt := 1; ; attempt++ {
		response, err := http.Post(url, "application/x-ndjson", bytes.NewReader(request)) //nolint:noctx // a benchmark
		if err != nil {
			return err
		}
		answer, err := io.ReadAll(io.LimitReader(response.Body, 200))
		_, _ = io.Copy(io.Discard, response.Body)
		response.Body.Close()

		if err != nil || bytes.Contains(answer, []byte(`"errors":false`)) {
			return err
		}
		if attempt == maxAttempts {
			return fmt.Errorf("a bulk request: %s: %s", response.Status, answer)
		}
		time.Sleep(100 * time.Millisecond)
	}
}
