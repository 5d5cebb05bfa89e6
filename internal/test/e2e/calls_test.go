package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// scriptedCall is a call of a file in testdata/calls, whose README describes the format.
type scriptedCall struct {
	line               int
	method, path, body string
	headers            []string

	ourStatus, javaStatus int
	hasSameValues         bool
	texts                 []string
	isRepeated            bool
}

// compareCalls sends the calls of tools to a worker of Kafka Connect that has no connectors, and to one of ours.
func compareCalls(t *testing.T, javaURL string) {
	ours, java := server(t, "file"), &testenv.Penstock{REST: javaURL}
	document := loadOpenAPI(t, ours)
	in := filepath.Join(ours.Dir, "in")
	write(t, in, "a\nb\n")
	converter := `,"value.converter":"` + stringConverter + `"`
	variables := strings.NewReplacer(
		"$SOURCE", `"connector.class":"FileStreamSource","topic":"calls","file":"`+in+`"`+converter,
		"$SINK", `"connector.class":"org.apache.kafka.connect.file.FileStreamSinkConnector","topics":"calls","file":"`+in+`.out"`+converter,
		"$IN", in,
		"$BOM", "\uFEFF")

	scripts, _ := filepath.Glob("testdata/calls/*.txt")
	for _, script := range scripts {
		for _, c := range parseCalls(variables.Replace(readFile(t, script))) {
			ourAnswer, javaAnswer := c.send(t, ours, c.ourStatus), c.send(t, java, c.javaStatus)
			for _, problem := range append(c.compare(ourAnswer, javaAnswer), document.check(c.method, c.path, ourAnswer)...) {
				t.Errorf("%s:%d: %s", script, c.line, problem)
			}
		}
	}
}

func parseCalls(script string) (calls []*scriptedCall) {
	var c *scriptedCall
	for i, line := range strings.Split(script, "\n") {
		switch word, rest, _ := strings.Cut(line, " "); word {
		case "", "#":
		case "same":
			c.hasSameValues = true
		case "has":
			c.texts = append(c.texts, rest)
		case "until":
			c.texts, c.isRepeated = append(c.texts, rest), true
		case "header":
			c.headers = append(c.headers, strings.SplitN(rest, " ", 2)...)
		default:
			parts := append(strings.SplitN(rest, " ", 3), "")
			c = &scriptedCall{line: i + 1, method: parts[0], path: parts[1], body: parts[2]}
			c.ourStatus, _ = strconv.Atoi(word[:3])
			c.javaStatus, _ = strconv.Atoi(word[len(word)-3:])
			calls = append(calls, c)
		}
	}
	return calls
}

// send makes the call. Like the tools, it tries again while the group is rebalancing.
func (c *scriptedCall) send(t *testing.T, to *testenv.Penstock, status int) (got answer) {
	testenv.Eventually(t, time.Minute, fmt.Sprintf("%s %s%s has %q", c.method, to.REST, c.path, c.texts), func() bool {
		got = call(t, to, c.method, c.path, c.body, c.headers...)
		isRebalancing := got.code >= 409 && (strings.Contains(got.body, "rebalance") || strings.Contains(got.body, "stale"))
		return !isRebalancing && (!c.isRepeated || c.isExpected(got, status))
	})
	return got
}

func (c *scriptedCall) isExpected(got answer, status int) bool {
	return got.code == status && !slices.ContainsFunc(c.texts, func(text string) bool { return !strings.Contains(got.body, text) })
}

// compare returns what is wrong with two answers.
func (c *scriptedCall) compare(ours, java answer) []string {
	if !c.isExpected(ours, c.ourStatus) || !c.isExpected(java, c.javaStatus) {
		return []string{fmt.Sprintf("we answer %d %.300s\nKafka Connect answers %d %.300s", ours.code, ours.body, java.code, java.body)}
	}

	if c.ourStatus != c.javaStatus {
		return nil
	}

	var ourValue, javaValue any // they stay nil if an answer is not JSON
	_ = json.Unmarshal([]byte(ours.body), &ourValue)
	_ = json.Unmarshal([]byte(java.body), &javaValue)
	if c.ourStatus == 200 && strings.HasPrefix(c.path, "/connector-plugins/") {
		return append(c.differences("", ourValue, javaValue), differentKeys(ours, java)...)
	}
	return c.differences("", ourValue, javaValue)
}

// differences returns where a value of ours lacks something that Kafka Connect's has.
func (c *scriptedCall) differences(path string, ours, java any) (found []string) {
	difference := []string{fmt.Sprintf("%s is %.200v, and in Kafka Connect %.200v", path, ours, java)}
	if (ours == nil || java == nil) && !c.hasSameValues && path != "" {
		return nil
	}
	if reflect.TypeOf(ours) != reflect.TypeOf(java) {
		return difference
	}

	switch java := java.(type) {
	case map[string]any:
		for name, member := range java {
			if strings.Contains(name, ".") && strings.HasPrefix(c.path, "/admin") {
				continue // a logger of Java
			}
			ourMember, exists := ours.(map[string]any)[name]
			if !exists {
				found = append(found, path+"/"+name+" is missing")
			} else if name != "worker_id" && name != "version" {
				found = append(found, c.differences(path+"/"+name, ourMember, member)...)
			}
		}
	case []any:
		ours := ours.([]any)
		if c.hasSameValues && len(ours) != len(java) {
			return difference
		}
		for i := range min(len(ours), len(java)) {
			found = append(found, c.differences(path+"[]", ours[i], java[i])...)
		}
	default:
		if c.hasSameValues && ours != java {
			return difference
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// keyDefinition is what a form needs to know of a configuration key.
type keyDefinition struct {
	Name, Type string
	Required   bool
}

// differentKeys returns the keys of Kafka Connect that we define differently, or not at all.
func differentKeys(ours, java answer) (found []string) {
	ourKeys := definitionsIn(ours)
	for name, key := range definitionsIn(java) {
		// A plugin has no standard input or output to use instead of a file. And no user sets converter.type.
		isKnownDifference := name == "file" || strings.HasSuffix(name, "converter.type")
		if ourKeys[name] != key && !isKnownDifference {
			found = append(found, fmt.Sprintf("we define %v as %v", key, ourKeys[name]))
		}
	}
	return found
}

// definitionsIn returns the keys in a list of them, or in the result of a validation.
func definitionsIn(a answer) map[string]keyDefinition {
	var list []keyDefinition
	var validation struct {
		Configs []struct{ Definition keyDefinition }
	}
	if json.Unmarshal([]byte(a.body), &list) != nil && json.Unmarshal([]byte(a.body), &validation) == nil {
		for _, config := range validation.Configs {
			list = append(list, config.Definition)
		}
	}

	keys := map[string]keyDefinition{}
	for _, key := range list {
		keys[key.Name] = key
	}
	return keys
}
