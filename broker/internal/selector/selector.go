package selector

import (
	"errors"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/broker/batch"
)

// The limits of filters.
const (
	MaxTagsBytes      = 16 << 10
	MaxConditionBytes = 4 << 10

	maxDepth        = 64
	maxPatternBytes = 256 // of LIKE, which may compare each of them with each byte of a property
)

// Filter reports whether a record matches. It is safe for concurrent use. nil stands for the filter that takes all.
type Filter func(*batch.Raw) bool

// Tags compiles a list such as "a || b" into a filter for records that have one of these values in a header.
func Tags(header, list string) (Filter, error) {
	if len(list) > MaxTagsBytes {
		return nil, fmt.Errorf("the list of tags has more than %d bytes", MaxTagsBytes)
	}
	if list = strings.TrimSpace(list); list == "" || list == "*" {
		return nil, nil
	}

	tags := map[string]bool{}
	for tag := range strings.SplitSeq(list, "||") {
		if tag = strings.TrimSpace(tag); tag != "" {
			tags[tag] = true
		}
	}
	if len(tags) == 0 {
		return nil, errors.New("the list has no tag: want * or tags with || between them")
	}
	return func(r *batch.Raw) bool {
		tag, _ := r.Header(header)
		return tags[string(tag)]
	}, nil
}

// SQL compiles a condition in SQL92, whose names are those of headers. An error names the position.
func SQL(condition string) (Filter, error) {
	if len(condition) > MaxConditionBytes {
		return nil, fmt.Errorf("the condition has more than %d bytes", MaxConditionBytes)
	}
	if trimmed := strings.TrimSpace(condition); trimmed == "" || trimmed == "*" {
		return nil, nil
	}

	p := &parser{lexer: lexer{text: condition}}
	p.advance()
	evaluate := p.asCondition(p.token.position, p.or())
	if p.token.kind != tokenEnd {
		p.want("AND, OR or the end")
	}
	if p.err != nil {
		return nil, p.err
	}
	return func(r *batch.Raw) bool { return evaluate(r).isTrue() }, nil
}
