package filereader

import (
	"encoding/json"
	"reflect"
	"testing"
)

func countLeaves(t reflect.Type) (count int) {
	if t.Kind() != reflect.Struct {
		return 1
	}
	for field := range t.Fields() {
		count += countLeaves(field.Type)
	}
	return count
}

func TestAProfileKeepsAllOfItsMembersInJSON(t *testing.T) {
	want := &Profile{names: []string{"a\xff"}, columns: make([]columnProfile, 1), separator: ';'}
	members := want.columns[0].members()
	for i, member := range members {
		switch member := member.(type) {
		case *bool:
			*member = true
		case *string:
			*member = "1,5"
		default:
			reflect.ValueOf(member).Elem().SetInt(int64(i))
		}
	}

	var got Profile
	text, err := json.Marshal(want)
	if err == nil {
		err = json.Unmarshal(text, &got)
	}

	if err != nil || !reflect.DeepEqual(&got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	if count := countLeaves(reflect.TypeFor[columnProfile]()); count != len(members) {
		t.Errorf("a column's profile has %d members, of which %d are listed", count, len(members))
	}
}
