package main

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/http"

	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// soakRow has the values of a row by their columns, in the form of [testenv.DuckDB]. So the payload is hexadecimal.
type soakRow map[string]string

// compareTargets waits for the targets, and compares all their rows and columns with those of the source.
func (s *soak) compareTargets() error {
	if err := s.wait(); err != nil {
		return err
	}

	if _, _, err := s.search.Do(http.MethodPost, "/_refresh", ""); err != nil {
		return err
	}

	fmt.Println()
	readers := map[string]func(string) ([]soakRow, error){"Iceberg": s.readLake, "Elasticsearch": s.readIndex}
	var errs []error
	rows := 0
	for _, table := range soakTables() {
		want, err := s.readSource(table)
		if err != nil {
			return fmt.Errorf("reading %s in the source: %w", table, err)
		}

		rows += len(want)
		for target, read := range readers {
			if got, err := read(table); err != nil {
				errs = append(errs, fmt.Errorf("reading %s in %s: %w", table, target, err))
			} else if err := compareSoakRows(got, want); err != nil {
				errs = append(errs, fmt.Errorf("%s in %s differs from the source: %w", table, target, err))
			}
		}
	}
	if len(errs) == 0 {
		fmt.Printf("The %d rows of %d tables in both targets equal those of the source.\n", rows, len(soakTables()))
	}
	return errors.Join(errs...)
}

func compareSoakRows(got, want []soakRow) error {
	for i := range min(len(got), len(want)) {
		if !maps.Equal(got[i], want[i]) {
			return fmt.Errorf("row %d is %.40v instead of %.40v", i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("it has %d rows instead of %d", len(got), len(want))
	}
	return nil
}

func (s *soak) readSource(table string) (all []soakRow, _ error) {
	rows, err := s.db.Query("select * from " + table + " order by id")
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()

	columns, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	values, cells := make([]string, len(columns)), make([]any, len(columns))
	for i := range values {
		cells[i] = &values[i]
	}

	for rows.Next() {
		if err := rows.Scan(cells...); err != nil {
			return nil, err
		}
		row := newSoakRow(columns, values)
		if payload, hasPayload := row["payload"]; hasPayload {
			row["payload"] = fmt.Sprintf("%#x", payload)
		}
		all = append(all, row)
	}
	return all, rows.Err()
}

func (s *soak) readLake(table string) (all []soakRow, _ error) {
	folder := fmt.Sprintf("s3://%s/%s/shop/%s", lakeBucket, soakLake, table)
	result, err := testenv.DuckDB("SELECT * FROM iceberg_scan('" + folder + "') ORDER BY id")
	for _, values := range result.Rows {
		all = append(all, newSoakRow(result.Columns, values))
	}
	return all, err
}

// readIndex reads with a scroll, since paging by id could skip a second document with the same id.
func (s *soak) readIndex(table string) (all []soakRow, _ error) {
	path, request := "/"+table+"/_search?scroll=5m", `{"size": 1000, "sort": ["id"]}`
	for {
		status, body, err := s.search.Do(http.MethodPost, path, request)
		if err != nil {
			return nil, err
		}
		if status != http.StatusOK {
			return nil, fmt.Errorf("the response has status %d: %.500s", status, body)
		}

		documents := gjson.GetBytes(body, "hits.hits.#._source").Array()
		if len(documents) == 0 {
			return all, nil
		}
		for _, document := range documents {
			row, err := soakRowOfDocument(document)
			if err != nil {
				return nil, err
			}
			all = append(all, row)
		}

		path = "/_search/scroll"
		request = fmt.Sprintf(`{"scroll": "5m", "scroll_id": %s}`, gjson.GetBytes(body, "_scroll_id").Raw)
	}
}

func soakRowOfDocument(document gjson.Result) (soakRow, error) {
	var columns, values []string
	for name, value := range document.Map() {
		columns, values = append(columns, name), append(values, value.String())
	}

	row := newSoakRow(columns, values)
	if encoded, hasPayload := row["payload"]; hasPayload {
		payload, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil {
			return nil, fmt.Errorf("decoding the payload of row %s: %w", row["id"], err)
		}
		row["payload"] = fmt.Sprintf("%#x", payload)
	}
	return row, nil
}

// newSoakRow returns a row without the columns that a sink has added.
func newSoakRow(columns, values []string) soakRow {
	row := soakRow{}
	for i, name := range columns {
		if name[0] != '_' {
			row[name] = values[i]
		}
	}
	return row
}
