package pipelines

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// putBehindProxy lets a pipeline reach a search target through a proxy. refuse reports whether it has responded to a request.
func putBehindProxy(t *testing.T, search *target, refuse func(w http.ResponseWriter, r *http.Request, body []byte) bool) {
	behind, err := url.Parse(search.server.URL)
	must(t, err)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.Body = io.NopCloser(bytes.NewReader(body)); !refuse(w, r, body) {
			httputil.NewSingleHostReverseProxy(behind).ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	search.url = elasticsearch + "+" + proxy.URL
}

// runHostedShop loads tables and joined documents, changes them, builds new indices, and verifies those.
func runHostedShop(db *database, p *pipeline, targetKeys string) {
	db.exec("CREATE TABLE `orders ü` (id INT PRIMARY KEY, note TEXT)", "INSERT INTO `orders ü` VALUES (1, 'a'), (2, 'b')",
		"CREATE TABLE items (id VARCHAR(9) PRIMARY KEY, order_id INT, FOREIGN KEY (order_id) REFERENCES `orders ü` (id))",
		"INSERT INTO items VALUES ('a/b c', 1)")
	file := p.fileWith("tables: [{match: 'orders ü'}, {match: items}]\ndocuments: {carts: {root: 'orders ü', embed: {items: {table: items}}}}")
	p.useFile(db, strings.Replace(file, "'TARGET0'", "'TARGET0'"+targetKeys, 1))
	p.once()

	db.exec("INSERT INTO items VALUES ('d', 2)", "ALTER TABLE `orders ü` DROP note")
	p.once()
	p.targets[0].expectHits(p.t, "carts", `{"nested": {"path": "items", "query": {"term": {"items.id.keyword": "d"}}}}`, "2")
	p.expectVerified()
}

// The proxy allows the settings and requests that Elastic documents for its serverless projects.
func TestAPipelineWritesToElasticServerless(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	p := newPipeline(db, elasticsearch)
	allowed := regexp.MustCompile(`^index\.(codec|hidden|refresh_interval|mapping\.total_fields\.limit|analysis\..*)$`)
	missing := regexp.MustCompile(`/_(stats|nodes|cluster|cat/shards|close|open|forcemerge)\b`)

	putBehindProxy(t, p.targets[0], func(w http.ResponseWriter, r *http.Request, body []byte) bool {
		var request struct{ Settings map[string]any }
		if strings.HasSuffix(r.URL.Path, "/_settings") {
			_ = json.Unmarshal(body, &request.Settings)
		} else if r.Method == http.MethodPut {
			_ = json.Unmarshal(body, &request)
		}

		var refused []string
		for name := range request.Settings {
			if !allowed.MatchString(name) {
				refused = append(refused, name)
			}
		}
		switch {
		case missing.MatchString(r.URL.Path):
			http.Error(w, `{"error": {"type": "api_not_available_exception", "reason": "not in serverless mode"}}`, http.StatusGone)
		case refused != nil:
			http.Error(w, `{"error": {"type": "illegal_argument_exception", "reason": "Settings [`+strings.Join(refused, ",")+
				`] are not available when running in serverless mode"}}`, http.StatusBadRequest)
		default:
			return false
		}
		return true
	})
	runHostedShop(db, p, "")

	p.editFile("{match: items}", "{match: items, index_settings: {number_of_shards: 3}}")
	if code, printed := p.tryOnce(); code == 0 || !strings.Contains(printed, "[index.number_of_shards] are not available") {
		t.Errorf("with a user's own setting, sync exits with %d: %s", code, printed)
	}
}

func TestAPipelineWritesToOpenSearchWithThreeZones(t *testing.T) {
	tier.In(t, tier.Oracle)
	server, err := testenv.StartOpenSearch()
	must(t, err)
	t.Cleanup(server.Stop)
	status, answer, err := server.Do("PUT", "/_cluster/settings", `{"persistent": {"cluster.routing.allocation.awareness": {
		"balance": true, "attributes": "zone", "force.zone.values": "a,b,c"}}}`)
	if err != nil || status != http.StatusOK {
		t.Fatalf("demanding three zones: %s %v", answer, err)
	}
	if status, _, _ := server.Do("PUT", "/two-copies", `{"settings": {"auto_expand_replicas": "0-1"}}`); status != http.StatusBadRequest {
		t.Fatalf("the server responds with %d to an index with two copies", status)
	}

	db := newDatabase(t, mariaDB)
	runHostedShop(db, newPipelineOf(t, db.url, mySQL, newSearchTarget(t, "opensearch", server)), "")
}

// The proxy checks each signature by AWS's description of Signature Version 4, without the SDK. It also throttles with 403.
func TestAPipelineSignsItsRequestsForAmazonOpenSearchService(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	p := newPipeline(db, elasticsearch)
	credentials := func(secret string) []string {
		return []string{"AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=" + secret, "AWS_SESSION_TOKEN=hunter2", "AWS_REGION=eu-west-1"}
	}

	var bulks atomic.Int64
	putBehindProxy(t, p.targets[0], func(w http.ResponseWriter, r *http.Request, body []byte) bool {
		switch {
		case !isSignedWith("right", r, body):
			http.Error(w, `{"message": "The request signature we calculated does not match.\nx-amz-security-token:hunter2"}`, http.StatusForbidden)
		case strings.HasSuffix(r.URL.Path, "/_bulk") && bulks.Add(1)%2 == 1:
			http.Error(w, "403 Request throttled due to too many requests", http.StatusForbidden)
		default:
			return false
		}
		return true
	})
	p.variables = credentials("right")
	runHostedShop(db, p, ", auth: aws-iam, config: {connection.compression: 'true'}")
	if printed := p.output.String(); bulks.Load() < 2 || strings.Contains(printed, "Grant the privileges") {
		t.Errorf("%d bulk requests were sent, or throttling was taken for a missing privilege", bulks.Load())
	}

	p.variables = credentials("wrong")
	code, printed := p.run(slices.Concat([]string{"plan"}, p.args)...)
	if code == 0 || !strings.Contains(printed, "signature we calculated") || !strings.Contains(printed, "es:ESHttp") || strings.Contains(printed, "hunter2") {
		t.Errorf("with a wrong secret, plan exits with %d: %s", code, printed)
	}
}

var signatureHeader = regexp.MustCompile(`^AWS4-HMAC-SHA256 Credential=id/(\d{8}/eu-west-1/es/aws4_request), SignedHeaders=(\S+), Signature=(\w+)$`)

func isSignedWith(secret string, r *http.Request, body []byte) bool {
	match := signatureHeader.FindStringSubmatch(r.Header.Get("Authorization"))
	if match == nil {
		return false
	}
	scope, signedHeaders, signature := match[1], match[2], match[3]
	escape := func(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

	var headers strings.Builder
	for name := range strings.SplitSeq(signedHeaders, ";") {
		value := strings.Join(r.Header.Values(name), ",")
		if name == "host" {
			value = r.Host
		}
		fmt.Fprintf(&headers, "%s:%s\n", name, value)
	}
	path := strings.ReplaceAll(escape(r.URL.EscapedPath()), "%2F", "/")
	query := strings.ReplaceAll(r.URL.Query().Encode(), "+", "%20")
	canonical := fmt.Sprintf("%s\n%s\n%s\n%s\n%s\n%x", r.Method, path, query, &headers, signedHeaders, sha256.Sum256(body))

	sum := []byte("AWS4" + secret)
	signed := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", r.Header.Get("X-Amz-Date"), scope, sha256.Sum256([]byte(canonical)))
	for _, part := range append(strings.Split(scope, "/"), signed) {
		mac := hmac.New(sha256.New, sum)
		mac.Write([]byte(part))
		sum = mac.Sum(nil)
	}
	return hex.EncodeToString(sum) == signature
}
