package testenv

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
)

// StreamLoad is a stand-in for a frontend and a backend of Doris or StarRocks, as their documentation describes Stream Load. Its
// user is root with the password secret. All tables of the database shop exist. A table's key is the column id, and a row without
// one is appended. No column holds the text "bad", and no partition takes the text "later".
type StreamLoad struct {
	Address string // of the frontend

	// Intercept may respond to a request in the backend's place. serve does what the backend does. It must be set before any request.
	Intercept func(w http.ResponseWriter, serve func(http.ResponseWriter))

	// Columns has the type of each column that all tables have, by its name. Nil: they have those of their rows, and the user may not
	// read them. It must be set before any request.
	Columns map[string]string

	isDoris bool

	mu     sync.Mutex
	tables map[string][]map[string]any
	labels map[string]bool
}

// StartStreamLoad starts a stand-in for "doris" or "starrocks". It is stopped when the test ends.
func StartStreamLoad(t testing.TB, product string) *StreamLoad {
	s := &StreamLoad{isDoris: product == "doris", tables: map[string][]map[string]any{}, labels: map[string]bool{}}
	s.Intercept = func(w http.ResponseWriter, serve func(http.ResponseWriter)) { serve(w) }
	start := func(handle http.HandlerFunc) *httptest.Server {
		routes := http.NewServeMux()
		routes.HandleFunc("PUT /api/{database}/{table}/_stream_load", func(w http.ResponseWriter, r *http.Request) {
			switch user, password, _ := r.BasicAuth(); {
			case user != "root" || password != "secret":
				w.WriteHeader(http.StatusUnauthorized)
			case r.Header.Get("Expect") != "100-continue":
				_, _ = io.WriteString(w, `{"status": "FAILED", "msg": "There is no 100-continue header"}`)
			default:
				handle(w, r)
			}
		})
		routes.HandleFunc("GET /api/{database}/{table}/_schema", s.serveColumns)
		routes.HandleFunc("GET /api/_load_error_log", func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, r.FormValue("file"))
		})
		server := httptest.NewServer(routes)
		t.Cleanup(server.Close)
		return server
	}

	backend := start(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			s.Intercept(w, func(w http.ResponseWriter) { _ = json.NewEncoder(w).Encode(s.load(r, body)) })
		}
	})
	frontend := start(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, backend.URL+r.URL.Path, http.StatusTemporaryRedirect)
	})
	s.Address = frontend.Listener.Addr().String()
	return s
}

func (s *StreamLoad) serveColumns(w http.ResponseWriter, _ *http.Request) {
	if s.Columns == nil {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}

	var properties []map[string]string
	for name, kind := range s.Columns {
		properties = append(properties, map[string]string{"name": name, "type": kind})
	}
	response := map[string]any{"status": http.StatusOK, "properties": properties}
	if s.isDoris {
		response = map[string]any{"msg": "success", "code": 0, "data": response}
	}
	_ = json.NewEncoder(w).Encode(response)
}

func (s *StreamLoad) load(r *http.Request, body []byte) (result map[string]any) {
	s.mu.Lock()
	defer s.mu.Unlock()

	label, name := r.Header.Get("label"), r.PathValue("table")
	rows, err := s.parse(r.Header, body)
	good := slices.DeleteFunc(slices.Clone(rows), func(row map[string]any) bool {
		text, _ := json.Marshal(row)
		return bytes.Contains(text, []byte(`"bad"`))
	})
	filtered := len(rows) - len(good)

	switch {
	case r.PathValue("database") != "shop":
		return map[string]any{"Status": "Fail", "Message": "unknown database"}
	case s.labels[label]:
		return map[string]any{"Status": "Label Already Exists", "ExistingJobStatus": "FINISHED"}
	case err != nil:
		return map[string]any{"Status": "Fail", "Message": err.Error()}
	case bytes.Contains(body, []byte(`"later"`)):
		log := map[bool]string{true: "no partition for this tuple", false: "The row is out of partition ranges"}[s.isDoris]
		address := "http://" + r.Host + "/api/_load_error_log?file=" + url.QueryEscape(log)
		return map[string]any{"Status": "Fail", "Message": "too many filtered rows", "NumberFilteredRows": 1, "ErrorURL": address}
	case filtered > 0 && r.Header.Get("max_filter_ratio") != "1":
		return map[string]any{"Status": "Fail", "Message": "too many filtered rows", "NumberFilteredRows": filtered}
	}

	mark := "__op"
	if s.isDoris {
		mark = "__DORIS_DELETE_SIGN__"
		if !strings.Contains(cmp.Or(r.Header.Get("columns"), r.Header.Get("hidden_columns")), mark) {
			for _, row := range good {
				delete(row, mark)
			}
		}
	}
	for _, row := range slices.Backward(good) { // the order within a load is not promised
		s.tables[name] = slices.DeleteFunc(s.tables[name], func(old map[string]any) bool { return old["id"] != nil && old["id"] == row["id"] })
		if row[mark] != json.Number("1") {
			maps.DeleteFunc(row, func(name string, _ any) bool { return name == mark || s.Columns != nil && s.Columns[name] == "" })
			s.tables[name] = append(s.tables[name], row)
		}
	}
	s.labels[label] = true
	return map[string]any{"Status": "Success", "NumberFilteredRows": filtered}
}

func (s *StreamLoad) parse(header http.Header, body []byte) (rows []map[string]any, err error) {
	decode := func(text []byte, into any) error {
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		return decoder.Decode(into)
	}

	switch {
	case header.Get("format") != "json":
		return nil, fmt.Errorf("the format is %q", header.Get("format"))
	case header.Get("strip_outer_array") == "true":
		err := decode(body, &rows)
		return rows, err
	case !s.isDoris || header.Get("read_json_by_line") != "true":
		body, _, _ = bytes.Cut(body, []byte("\n"))
	}

	for line := range bytes.Lines(body) {
		var row map[string]any
		if err := decode(line, &row); err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// Rows returns the rows of a table, with texts by the names of columns. A null has no entry.
func (s *StreamLoad) Rows(table string) (rows []map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, values := range s.tables[table] {
		row := map[string]string{}
		for name, value := range values {
			if value != nil {
				row[name] = fmt.Sprint(value)
			}
		}
		rows = append(rows, row)
	}
	return rows
}
