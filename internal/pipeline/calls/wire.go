package calls

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/load/loadmagic"
)

// A message of a load has a prefix of its own. Any other request is a JSON object whose member op has its name, beside its
// arguments. The response has the members of the result, or the member problem.

var opsOfReads = []tablescan.Op{
	tablescan.OpOpen, tablescan.OpDigests, tablescan.OpRows, tablescan.OpLimit, tablescan.OpFindKey, tablescan.OpRangeRows,
	tablescan.OpWatch, tablescan.OpChanged, tablescan.OpBarrier, tablescan.OpCommitted, tablescan.OpRepair, tablescan.OpLoad,
	tablescan.OpNextCascade, tablescan.OpEndCascade, tablescan.OpAwaitCascades,
}

// NameOf returns the name of a request, or "" if it has none.
func NameOf(request []byte) Name {
	if loadmagic.Has(request) {
		return Loads
	}

	op := opOf(request)
	switch {
	case strings.HasPrefix(op, "objects/"):
		return Objects
	case slices.Contains(opsOfReads, tablescan.Op(op)):
		return Reads
	}
	return Name(op)
}

// opOf reads no further than to the member op, which usually comes first. A request may have megabytes.
func opOf(request []byte) (op string) {
	in := json.NewDecoder(bytes.NewReader(request))
	for _, err := in.Token(); err == nil && in.More(); err = in.Decode(new(json.RawMessage)) {
		if member, _ := in.Token(); member == "op" && in.Decode(&op) == nil {
			return op
		}
	}
	return ""
}

func encodeRequest(name Name, args any) ([]byte, error) {
	members, err := json.Marshal(args)
	if err != nil {
		return nil, err
	}

	request := fmt.Appendf(nil, `{"op":%q`, name)
	if string(members) != "{}" {
		request = append(request, ',')
	}
	return append(request, members[1:]...), nil
}

type refusal struct {
	Problem *tablescan.Problem `json:"problem"`
}

func encodeResponse(result any, err error) ([]byte, error) {
	if problem, isProblem := errors.AsType[*tablescan.Problem](err); isProblem {
		return json.Marshal(refusal{&tablescan.Problem{Code: problem.Code, Message: err.Error()}})
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}

func decodeResponse(response []byte, result any) error {
	var r refusal
	if err := cmp.Or(json.Unmarshal(response, &r), json.Unmarshal(response, result)); err != nil {
		return fmt.Errorf("reading the plugin's response: %w", err)
	}
	if r.Problem != nil {
		return r.Problem
	}
	return nil
}
