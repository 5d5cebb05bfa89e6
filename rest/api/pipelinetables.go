package api

// PipelineTables is the response to GET /pipelines/{name}/tables. Its size does not depend on the number of tables. The items
// with problems come first, and then those that are being loaded.
type PipelineTables struct {
	Page[TableInTarget]

	Pipeline PipelineStatus `json:"pipeline"` // without its Tables

	// These are about all tables, whatever the filter is.
	Troubled int        `json:"troubled"` // that have failed, are paused or behind, or differ from their source
	Loads    LoadTotals `json:"loads"`
}

// TableInTarget is the status of a table in one target.
type TableInTarget struct {
	Name   string `json:"name"`
	Topic  string `json:"topic"`
	Target string `json:"target"`
	TableState

	// IsBehind says that the table is streaming, but lacks changes that it should have by now. Either they are more than five
	// minutes old, or the source or the target does not work.
	IsBehind bool `json:"behind,omitempty"`
}

// LoadTotals adds up the tables that are loading or resyncing. A table counts once for each target.
type LoadTotals struct {
	Tables  int `json:"tables"`
	Waiting int `json:"waiting"` // of Tables

	Rows           int64 `json:"rows"`
	ExpectedRows   int64 `json:"expected_rows"` // an estimate, which is never less than Rows
	Ranges         int64 `json:"ranges"`
	ExpectedRanges int64 `json:"expected_ranges"`
}

// PipelineSeries is the response to GET /pipelines/{name}/series. Each list has a value for each time. A value that is
// not known is nil.
type PipelineSeries struct {
	Times    []int64    `json:"times"`   // Unix seconds
	Delay    []*float64 `json:"delay"`   // the lag of the pipeline in seconds
	Written  []*float64 `json:"written"` // rows a second that its targets have stored, of changes and of loads
	Loaded   []*float64 `json:"loaded"`  // rows a second that its loads have read from the source in ranges
	Warnings []string   `json:"warnings,omitempty"`
}

// Add adds the values that another worker has for the same times.
func (s *PipelineSeries) Add(other PipelineSeries) {
	own := Series{Times: s.Times, Delay: s.Delay, Out: s.Written, In: s.Loaded} // it shares the lists
	own.Add(Series{Times: other.Times, Delay: other.Delay, Out: other.Written, In: other.Loaded})
}
