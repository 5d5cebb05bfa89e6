package main

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/test/modeltest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// The stand-in for the model has the dimensions of all-MiniLM-L6-v2. The batches and the concurrency are the defaults of a pipeline.
const (
	modelLatency     = 50 * time.Millisecond
	modelDimensions  = 384
	modelBatch       = 32
	modelConcurrency = 4

	// Few rows are updated many times, since Elasticsearch would take long to index a million vectors again.
	otherUpdates, updatedRows = 1_000_000, 1000
)

const vectorPipeline = `
name: shop
source: {url: "mysql://root@127.0.0.1:%d/shop"}
targets: {search: {url: "elasticsearch+%s"}}
models: {small: {url: %q, model: stand-in}}
tables: [{match: orders, vectors: {meaning: {model: small, text: row.note}}}]
`

// vectorsBench has the servers for a load with vectors.
type vectorsBench struct {
	mysql  *testenv.MySQL
	search *testenv.Elasticsearch
	model  *modeltest.Server
	rows   int

	index string // the settings and the mapping of the pipeline's index, for the loop
}

// vectorsSection compares a load with vectors with a loop that calls the same model and writes the same index. It then counts the
// requests for updates of another column: a million, or fewer for a table of less than 100,000 rows.
func vectorsSection(rows, rounds int) (err error) {
	b := &vectorsBench{rows: rows, model: modeltest.Start(modelDimensions)}
	defer b.model.Close()
	b.model.SetIntercept(func(http.ResponseWriter, modeltest.Request) bool {
		time.Sleep(modelLatency)
		return false
	})
	if b.mysql, err = startMySQLWithOrders(rows); err != nil {
		return err
	}
	defer b.mysql.Stop()
	if b.search, err = startWarmElasticsearch(min(rows, 20_000)); err != nil {
		return err
	}
	defer b.search.Stop()

	// This comes first, since it also makes Java compile the code for vectors, and tells the loop the mapping.
	if _, err := b.load(b.updateAnotherColumn); err != nil {
		return err
	}
	return comparison{
		title: fmt.Sprintf("%d rows with vectors from MySQL into Elasticsearch (the CPU of the servers is not counted, but the "+
			"loop's includes the model's)", rows),
		count: rows,
		unit:  "row",
		ours:  arm{"penstock sync --once", func() (cost, error) { return b.load(nil) }},
		peer:  arm{"a bare loop", b.loop},
	}.run(rounds)
}

// load measures the first run of a new pipeline. It then calls after, unless that is nil, with the function for further runs.
func (b *vectorsBench) load(after func(once func() (cost, error)) error) (cost, error) {
	bin, err := programs("mysql", "elasticsearch")
	if err != nil {
		return cost{}, err
	}
	run := syncRun{program: filepath.Join(bin, "penstock"), dir: testenv.TempDir("pssync")}
	file := filepath.Join(run.dir, "shop.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, vectorPipeline, b.mysql.Port, b.search.URL, b.model.URL), 0o600); err != nil {
		return cost{}, err
	}

	once := func() (cost, error) {
		c, _, err := measureCommand(run.command("sync", "-f", file, "--once"), run.dataDir())
		return c, err
	}
	c, err := once()
	if err == nil {
		err = b.readIndex()
	}
	if err == nil && after != nil {
		err = after(once)
	}
	return c, errors.Join(err, b.checkAndDelete(), os.RemoveAll(run.dir))
}

func (b *vectorsBench) readIndex() error {
	var indices map[string]struct {
		Mappings json.RawMessage
		Settings map[string]any
	}
	_, body, err := b.search.Do("GET", "/orders?flat_settings=true", "")
	if err == nil {
		err = json.Unmarshal(body, &indices)
	}

	for _, index := range indices {
		for _, key := range []string{"uuid", "creation_date", "provided_name", "version.created"} {
			delete(index.Settings, "index."+key)
		}
		text, _ := json.Marshal(map[string]any{"mappings": index.Mappings, "settings": index.Settings}) // it was JSON before
		b.index = string(text)
	}
	return err
}

func (b *vectorsBench) checkAndDelete() error {
	var found struct{ Count int }
	_, _, _ = b.search.Do("POST", "/orders/_refresh", "") // the count fails too then
	_, body, err := b.search.Do("POST", "/orders/_count", `{"query": {"exists": {"field": "meaning"}}}`)
	if err == nil && (json.Unmarshal(body, &found) != nil || found.Count != b.rows) {
		err = fmt.Errorf("the index has %d vectors instead of %d", found.Count, b.rows)
	}
	return errors.Join(err, deleteIndices(b.search))
}

func (b *vectorsBench) updateAnotherColumn(once func() (cost, error)) error {
	updates, before := 0, b.model.Requests()
	for ; updates < min(otherUpdates, 10*b.rows); updates += min(b.rows, updatedRows) {
		if err := b.mysql.Exec(fmt.Sprint("update shop.orders set quantity = quantity + 1 where id <= ", updatedRows)); err != nil {
			return err
		}
	}
	c, err := once()
	if err != nil {
		return err
	}

	fmt.Printf("\n%d updates of another column have made %d requests to the model\n", updates, b.model.Requests()-before)
	c.print("penstock sync --once", updates, "update")
	return nil
}

// loop makes up rows like those of shop.orders. It keeps the model busy, and writes the index beside that.
func (b *vectorsBench) loop() (cost, error) {
	const writers, batchesInBulk = 2, 8
	c, err := measureLoop(func() error {
		if status, body, err := b.search.Do("PUT", "/orders", b.index); err != nil || status != http.StatusOK {
			return errors.Join(err, fmt.Errorf("creating the index: %s", body))
		}

		var next atomic.Int64
		var embedding, writing errgroup.Group
		writing.SetLimit(writers)
		client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: modelConcurrency}}
		defer client.CloseIdleConnections()

		for range modelConcurrency {
			embedding.Go(func() error {
				for isDone := false; !isDone; {
					var batches []loopBatchOfVectors
					for len(batches) < batchesInBulk && !isDone {
						first := int(next.Add(modelBatch)) - modelBatch + 1
						if isDone = first > b.rows; !isDone {
							batch, err := b.embed(client, first)
							if err != nil {
								return err
							}
							batches = append(batches, batch)
						}
					}
					if len(batches) > 0 {
						writing.Go(func() error { return postBulk(b.search.URL+"/orders/_bulk", encodeBulk(batches)) })
					}
				}
				return nil
			})
		}
		return errors.Join(embedding.Wait(), writing.Wait())
	})
	return c, errors.Join(err, b.checkAndDelete())
}

// loopBatchOfVectors is the model's response for the rows from an id on.
type loopBatchOfVectors struct {
	first int
	Data  []struct {
		Index     int
		Embedding []byte
	}
}

func (b *vectorsBench) embed(client *http.Client, first int) (loopBatchOfVectors, error) {
	batch, request := loopBatchOfVectors{first: first}, modeltest.Request{Model: "stand-in", Format: "base64"}
	for id := first; id < first+modelBatch && id <= b.rows; id++ {
		request.Input = append(request.Input, fmt.Sprint("note for order number ", id))
	}
	body, _ := json.Marshal(request) // texts always can be

	response, err := client.Post(b.model.URL+"/embeddings", "application/json", bytes.NewReader(body))
	if err != nil {
		return batch, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&batch)
	return batch, err
}

func encodeBulk(batches []loopBatchOfVectors) (bulk []byte) {
	const document = `{"index":{"_id":"%d"}}` + "\n" + `{"id":%[1]d,"customer":%d,"status":"shipped","amount":%.2f,` +
		`"note":"note for order number %[1]d","created":%[4]q,"updated":%[4]q,"quantity":%d,"weight":%g,"region":"DE","meaning":[`
	for _, batch := range batches {
		for _, item := range batch.Data {
			id := batch.first + item.Index
			at := time.Unix(1_767_225_600+int64(id), 0).UTC().Format(time.RFC3339)
			bulk = fmt.Appendf(bulk, document, id, id%50000, float64(id%100000)/100, at, id%100, float64(id)/7)

			for i := 0; i < len(item.Embedding); i += 4 {
				f := math.Float32frombits(binary.LittleEndian.Uint32(item.Embedding[i:]))
				bulk = append(strconv.AppendFloat(bulk, float64(f), 'g', -1, 32), ',')
			}
			bulk = append(bulk[:len(bulk)-1], "]}\n"...)
		}
	}
	return bulk
}
