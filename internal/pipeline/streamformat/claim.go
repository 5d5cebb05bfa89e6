package streamformat

import (
	"fmt"
	"strconv"
	"strings"
)

// ClaimKey is the setting of a sink that has its [Claim].
const ClaimKey = "replica.claim"

// Claim is the time at which a user asked for a pipeline to own a target's tables.
// Sinks use it to decide between two pipelines that want the same tables.
type Claim struct {
	Millis int64  `json:"at_ms,omitempty"`
	Job    string `json:"job,omitempty"` // is the same for all instances of a pipeline that copy one source into one target
}

// String returns the value of [ClaimKey].
func (c Claim) String() string { return strconv.FormatInt(c.Millis, 10) + "/" + c.Job }

// ParseClaim is the reverse of [Claim.String]. An empty text is the zero value.
func ParseClaim(text string) (Claim, error) {
	if text == "" {
		return Claim{}, nil
	}

	millis, job, _ := strings.Cut(text, "/")
	number, err := strconv.ParseInt(millis, 10, 64)
	if err != nil {
		return Claim{}, fmt.Errorf("%s must be milliseconds since 1970, a slash and a name: correct or remove it", ClaimKey)
	}
	return Claim{number, job}, nil
}
