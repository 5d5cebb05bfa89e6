package rocketmq

import (
	"context"
	"crypto/rand"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestSameRequestsGetSameResultsAsOnRocketMQ runs one script on both brokers. They must differ exactly where the table
// of docs/broker/rocketmq-clients.md says so.
func TestSameRequestsGetSameResultsAsOnRocketMQ(t *testing.T) {
	tier.In(t, tier.Oracle)
	if !testenv.InLoopbackNamespace(t, "rocketmq") {
		return
	}
	differences := documentedDifferences(t)

	ours, theirs := runProbe(t, startPenstock(t).endpoint()), runProbe(t, startRocketMQ(t, fifoGroup))

	for _, name := range slices.Sorted(maps.Keys(ours)) {
		got := [2]string{theirs[name], ours[name]}
		want, isDocumented := differences[name]
		if isDocumented && got != want || !isDocumented && got[0] != got[1] {
			t.Errorf("the table should have the row | %s | `%s` | `%s` |", name, got[0], got[1])
		}
		delete(differences, name)
	}
	if len(differences) > 0 || len(ours) != len(theirs) {
		t.Errorf("%d and %d cases were run, and none for %v", len(ours), len(theirs), differences)
	}
}

// documentedDifferences returns the results of RocketMQ and of Penstock, by the name of the case.
func documentedDifferences(t *testing.T) map[string][2]string {
	page, err := os.ReadFile(filepath.Join(testenv.Root(), "docs", "broker", "rocketmq-clients.md"))
	must(t, err)
	_, table, _ := strings.Cut(string(page), "| request | RocketMQ 5.4 | Penstock |\n|---|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")

	differences := map[string][2]string{}
	for row := range strings.Lines(table) {
		cells := strings.Split(row, "|")
		differences[strings.TrimSpace(cells[1])] = [2]string{strings.Trim(cells[2], " `"), strings.Trim(cells[3], " `")}
	}
	return differences
}

// probe is a raw client that notes the result of each case. Each part of the script has its own.
type probe struct {
	v2.MessagingServiceClient
	t       *testing.T
	ctx     context.Context
	used    *v2.Endpoints
	results map[string]string
}

func newProbe(t *testing.T, endpoint string) *probe {
	conn, err := grpc.NewClient(endpoint, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	t.Cleanup(func() { conn.Close() })

	addresses := []*v2.Address{{Host: "127.0.0.1", Port: 1}} // a route only repeats them
	return &probe{
		MessagingServiceClient: v2.NewMessagingServiceClient(conn),
		t:                      t,
		ctx:                    withClientID(t.Context(), rand.Text()),
		used:                   &v2.Endpoints{Scheme: v2.AddressScheme_IPv4, Addresses: addresses},
		results:                map[string]string{},
	}
}

// runProbe runs the parts of the script at the same time, and returns their results by the name of the case.
func runProbe(t *testing.T, endpoint string) map[string]string {
	var probes []*probe
	var running sync.WaitGroup
	for _, part := range []func(*probe){
		(*probe).routes, (*probe).sessions, (*probe).sendChecks, (*probe).receiveChecks, (*probe).fields, (*probe).settling,
		(*probe).deadLetters, (*probe).order, (*probe).transactions, (*probe).delays, (*probe).filters,
	} {
		p := newProbe(t, endpoint)
		probes = append(probes, p)
		running.Go(func() { part(p) })
	}
	running.Wait()

	results := map[string]string{}
	for _, p := range probes {
		maps.Copy(results, p.results)
	}
	return results
}

func withClientID(ctx context.Context, id string) context.Context {
	return metadata.AppendToOutgoingContext(ctx,
		"x-mq-client-id", id, "x-mq-language", "GO", "x-mq-protocol", "v2", "x-mq-client-version", "5.1.4")
}

func (p *probe) knowsTopics() bool {
	for name := range topics {
		if codeOf(p.route(name)) != "OK" {
			return false
		}
	}
	return true
}

// codeOf returns the status code of a response, or that of gRPC if there is none.
func codeOf[R interface{ GetStatus() *v2.Status }](resp R, err error) string {
	if err != nil {
		return "gRPC " + status.Code(err).String()
	}
	return resp.GetStatus().GetCode().String()
}

func resource(name string) *v2.Resource { return &v2.Resource{Name: name} }
