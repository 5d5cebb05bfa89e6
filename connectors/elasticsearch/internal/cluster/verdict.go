package cluster

import "net/http"

// Verdict is what is done about an item or a request.
type Verdict uint8

// The verdicts.
const (
	Done       Verdict = iota
	Conflict           // done: the document is there already, in this version or a newer one
	Refused            // the document is at fault
	Again              // sent again, max.retries times
	Wait               // sent again, for as long as it takes
	WaitLong           // the same, slowly: somebody must do something
	Split              // the request is at fault: sent in halves
	FailRecord         // sent too often: the record fails
	Fatal              // the task fails
)

// The types of some errors.
const (
	TypeBlocked = "cluster_block_exception"
	typeClosed  = "index_closed_exception"
	TypeNoIndex = "index_not_found_exception"
)

// JudgeItem returns what the answer to an item means. It goes by the status first, because types get new names.
func JudgeItem(o Op, versioned bool, r *ItemReply) Verdict {
	kind := ""
	if r.Error != nil {
		kind = r.Error.Type
	}
	switch s := r.Status; {
	case r.IsInFailureStore():
		return Refused
	case s >= 200 && s < 300:
		return Done
	case kind == TypeBlocked, kind == typeClosed: // 403 or 429, e.g. a disk above the flood stage, or a write block; a closed index: 400
		return WaitLong
	case s == http.StatusTooManyRequests:
		return Wait
	case s == http.StatusServiceUnavailable:
		return WaitLong
	case s == http.StatusConflict && (versioned || o == OpCreate):
		return Conflict
	case s == http.StatusConflict:
		return Again
	case s == http.StatusNotFound && o == OpDelete:
		return Done
	case s == http.StatusNotFound && kind == TypeNoIndex, s == http.StatusUnauthorized, s == http.StatusForbidden:
		return Fatal
	case s == http.StatusBadRequest, s == http.StatusRequestEntityTooLarge, s == http.StatusNotFound:
		return Refused
	case s >= 500:
		return Again
	}
	return Fatal
}

// JudgeStatus returns what the status of a whole request means.
func JudgeStatus(status int, kind string) Verdict {
	switch {
	case status >= 200 && status < 300:
		return Done
	case kind == TypeBlocked, kind == typeClosed:
		return WaitLong
	case status == http.StatusTooManyRequests, status == http.StatusRequestTimeout,
		status == http.StatusBadGateway, status == http.StatusServiceUnavailable, status == http.StatusGatewayTimeout:
		return Wait
	case status == http.StatusRequestEntityTooLarge, status == http.StatusBadRequest:
		return Split
	case status >= 500:
		return Again
	}
	return Fatal
}
