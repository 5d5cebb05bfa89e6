package cluster

import (
	"strings"
	"testing"
)

func TestParseReply(t *testing.T) {
	for reply, bad := range map[string]string{
		`{"errors":false,"items":[{"index":{"_id":"a","status":201}},{"delete":{"_id":"b","status":404}}]}`:                        "",
		`{"errors":true,"items":[{"update":{"_id":"a","status":400,"error":{"type":"t","reason":"r"}}},{"index":{"status":200}}]}`: "",
		`{"errors":false,"items":[{"index":{"status":200}}]}`:                                                                      "1 items where 2",
		`{"items":[{"index":{"status":200}},{"index":{"status":200}}]}`:                                                            "items",
		`{"errors":false,"items":[{"index":{"status":200}},{"index":{}}]}`:                                                         "item 1",
		`{"errors":false,"items":[{"index":{"status":200}},{}]}`:                                                                   "item 1",
		`{"errors":false,"items":[{"index":{"status":200}},null]}`:                                                                 "item 1",
		`{"errors":false}`: "0 items",
		`[]`:               "reading",
		``:                 "reading",
	} {
		items, err := ParseReply([]byte(reply), 2)
		if (err == nil) != (bad == "") || err != nil && !strings.Contains(err.Error(), bad) || err == nil && len(items) != 2 {
			t.Errorf("%s: %v, %v; want %q", reply, items, err, bad)
		}
	}
}

func TestReasonsSayWhatIsBehindThem(t *testing.T) {
	c := ErrorOf([]byte(`{"error":{"type":"document_parsing_exception","reason":"failed to parse field [n]","caused_by":{"type":"x","reason":"For input string: \"a\""}}}`))
	contains(t, c.String(), "document_parsing_exception", "[n]", "For input string")
	c = ErrorOf([]byte(`{"error":"no handler found"}`))
	contains(t, c.String(), "no handler found")
}

func FuzzParseReply(f *testing.F) {
	f.Add([]byte(`{"errors":true,"items":[{"index":{"_id":"a","status":400,"error":{"type":"t","reason":"r","caused_by":{"reason":"x"}}}}]}`))
	f.Add([]byte(`{"errors":false,"items":[{"index":{"_id":"a","status":201}}]}`))
	f.Add([]byte(`{"error":{"type":"t"},"status":429}`))
	f.Fuzz(func(t *testing.T, reply []byte) {
		if items, err := ParseReply(reply, 1); err == nil && (len(items) != 1 || items[0].Status == 0) {
			t.Fatalf("%q gives %v", reply, items)
		}
		_ = new(Client).StatusText(400, reply)
	})
}

// TestVerdicts is the table of what each answer means.
func TestVerdicts(t *testing.T) {
	for _, c := range []struct {
		op        Op
		versioned bool
		status    int
		kind      string
		want      Verdict
	}{
		{OpIndex, true, 200, "", Done},
		{OpIndex, true, 201, "", Done},
		{OpIndex, true, 409, "version_conflict_engine_exception", Conflict},
		{OpDelete, true, 409, "version_conflict_engine_exception", Conflict},
		{OpUpdate, false, 409, "version_conflict_engine_exception", Again},
		{OpDelete, false, 404, "", Done},
		{OpDelete, false, 404, "index_not_found_exception", Done},
		{OpIndex, true, 404, "index_not_found_exception", Fatal},
		{OpUpdate, false, 404, "document_missing_exception", Refused},
		{OpIndex, true, 429, "es_rejected_execution_exception", Wait},
		{OpIndex, true, 429, "circuit_breaking_exception", Wait},
		{OpIndex, true, 429, "cluster_block_exception", WaitLong},
		{OpIndex, true, 403, "cluster_block_exception", WaitLong},
		{OpIndex, true, 400, "index_closed_exception", WaitLong},
		{OpIndex, true, 503, "unavailable_shards_exception", WaitLong},
		{OpIndex, true, 403, "security_exception", Fatal},
		{OpIndex, true, 400, "mapper_parsing_exception", Refused},
		{OpIndex, true, 400, "document_parsing_exception", Refused},
		{OpIndex, true, 400, "strict_dynamic_mapping_exception", Refused},
		{OpIndex, true, 400, "illegal_argument_exception", Refused},
		{OpIndex, true, 400, "named_next_year_exception", Refused},
		{OpIndex, true, 500, "anything", Again},
		{OpIndex, true, 418, "anything", Fatal},
	} {
		r := &ItemReply{Status: c.status}
		if c.kind != "" {
			r.Error = &Cause{Type: c.kind}
		}
		if got := JudgeItem(c.op, c.versioned, r); got != c.want {
			t.Errorf("%s, versioned %v, %d %s: verdict %d, want %d", c.op, c.versioned, c.status, c.kind, got, c.want)
		}
	}
}

func TestOnlyWholePlainRepliesAreReadTheFastWay(t *testing.T) {
	const reply = `{"errors":false,"items":[{"index":{"_id":"a","status":201}},{"index":{"_id":"b","status":200}}]}`
	ids := func(all ...string) func(int) string { return func(i int) string { return all[i] } }
	items := ids("a", "b")
	if !IsAllIndexed([]byte(reply), 2, items) {
		t.Error("the usual reply was not recognized")
	}
	escaped := strings.Replace(reply, `"a"`, `"\n"`, 1)
	if IsAllIndexed([]byte(escaped), 2, ids(`\n`, "b")) {
		t.Error("a line feed was taken for a backslash and an n")
	}

	others := []string{strings.Replace(reply, `"a"`, `"c"`, 1), strings.Replace(reply, "200", "429", 1)}
	for length := range len(reply) {
		others = append(others, reply[:length])
	}
	for _, other := range others {
		if IsAllIndexed([]byte(other), 2, items) {
			t.Errorf("%s was read", other)
		}
	}
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Errorf("%q does not say %q", text, p)
		}
	}
}
