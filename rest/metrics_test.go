package rest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

func TestScrapesAtTheSameTimeShareOnePage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var gathered atomic.Int32
		registry := prometheus.NewRegistry()
		registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "slow"}, func() float64 {
			time.Sleep(time.Second)
			return float64(gathered.Add(1))
		}))
		engine := gin.New()
		engine.GET("/metrics", (&metricsPage{handler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{})}).serve)

		var scrapers sync.WaitGroup
		for range 50 {
			scrapers.Go(func() {
				answer := httptest.NewRecorder()
				engine.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/metrics", nil))
				if !strings.Contains(answer.Body.String(), "slow 1\n") {
					t.Errorf("the answer is %d %s", answer.Code, answer.Body)
				}
			})
		}
		scrapers.Wait()

		if n := gathered.Load(); n != 1 {
			t.Errorf("the metrics were gathered %d times", n)
		}
	})
}
