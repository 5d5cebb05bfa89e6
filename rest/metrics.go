package rest

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"sync"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/common/expfmt"
	"golang.org/x/sync/singleflight"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/internal/jmxnames"
	"github.com/penstockio/penstock/runtime/plugins"
)

// metricsPage answers GET /metrics. Gathering takes many times the memory of the answer, and scrapers may come without a
// login. So one page is made at a time, and callers who want the same form of it share it.
type metricsPage struct {
	handler http.Handler
	byForm  singleflight.Group
	making  sync.Mutex
}

// metricsHandlers serve the metrics.
type metricsHandlers struct {
	worker  Worker
	log     *slog.Logger
	metrics prometheus.Gatherer
}

func (h metricsHandlers) route(engine *gin.Engine) {
	options := promhttp.HandlerOpts{ErrorLog: slog.NewLogLogger(h.log.Handler(), slog.LevelWarn)}
	page := &metricsPage{handler: promhttp.HandlerFor(h.metrics, options)}
	engine.GET("/metrics", page.serve)

	if h.worker != nil {
		translated := jmxnames.NewWithBeans(h.metrics, h.beanOf)
		page := &metricsPage{handler: promhttp.HandlerFor(translated, options)}
		engine.GET("/metrics/kafka-connect", page.serve)
	}
}

// capableWorker is a Worker that knows the capabilities of its plugins.
type capableWorker interface {
	Capabilities(config map[string]string) *connectapi.Capabilities
}

// beanOf returns the name of a connector among Debezium's beans.
func (h metricsHandlers) beanOf(connector string) jmxnames.Bean {
	info, _ := h.worker.Info(connector) // it may just have been deleted
	if worker, isCapable := h.worker.(capableWorker); isCapable {
		return jmxnames.BeanOf(worker.Capabilities(info.Config), info.Config)
	}
	return jmxnames.BeanOf(plugins.CapabilitiesOf(nil), info.Config)
}

// BuildInfo returns the metric that names the version of this program.
func BuildInfo(version, commit string) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name:        "penstock_build_info",
		Help:        "1, with the version of Penstock.",
		ConstLabels: prometheus.Labels{"version": version, "commit": commit},
	}, func() float64 { return 1 })
}

func (p *metricsPage) serve(c *gin.Context) {
	format := string(expfmt.NegotiateAccept(c.Request.Header, expfmt.DefaultAcceptedFormats()...))
	encoding := "identity"
	if strings.Contains(c.GetHeader("Accept-Encoding"), "gzip") {
		encoding = "gzip"
	}

	select {
	case <-c.Request.Context().Done():
	case made := <-p.byForm.DoChan(format+encoding, func() (any, error) { return p.make(format, encoding), nil }):
		page := made.Val.(*recordedAnswer)
		release, fits := bodies.reserveFor(sessionOf(c), int64(page.body.Len()))
		defer release()
		if fits {
			maps.Copy(c.Writer.Header(), page.header)
		}
		writeReserved(c, page.status, page.header.Get("Content-Type"), page.body.Bytes(), fits)
	}
}

func (p *metricsPage) make(format, encoding string) *recordedAnswer {
	p.making.Lock()
	defer p.making.Unlock()

	request, _ := http.NewRequestWithContext(context.Background(), http.MethodGet, "/metrics", nil) // these are valid
	request.Header.Set("Accept", format)
	request.Header.Set("Accept-Encoding", encoding)

	answer := &recordedAnswer{header: http.Header{}, status: http.StatusOK}
	p.handler.ServeHTTP(answer, request)
	return answer
}

// recordedAnswer is an [http.ResponseWriter] that keeps what it gets.
type recordedAnswer struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (a *recordedAnswer) Header() http.Header         { return a.header }
func (a *recordedAnswer) WriteHeader(status int)      { a.status = status }
func (a *recordedAnswer) Write(b []byte) (int, error) { return a.body.Write(b) }
