package kafka

import (
	"time"

	"github.com/penstockio/penstock/internal/access"
)

// The broker's other protocols report to the server what their clients use. So a quota holds for all protocols
// together, and the metrics of a topic show all its traffic.

// ChargeQuota takes an amount from the account of a limit, and returns for how long that is in debt.
func (s *Server) ChargeQuota(limit access.ClientLimit, amount float64) time.Duration {
	return s.accounts.Charge(limit, amount, time.Now())
}

// CountProduced adds appended records to the metrics of a topic.
func (s *Server) CountProduced(topic string, records, bytes int) {
	counters := s.metrics.traffic.of(topic)
	counters.producedRecords.Add(int64(records))
	counters.producedBytes.Add(int64(bytes))
}

// CountFetched adds bytes that were sent to a consumer to the metrics of a topic.
func (s *Server) CountFetched(topic string, bytes int) {
	s.metrics.traffic.of(topic).fetchedBytes.Add(int64(bytes))
}
