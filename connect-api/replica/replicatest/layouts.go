package replicatest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Layouts returns a function for the setting [tablestream.LayoutsKey] of a target under test. Its layouts are made of the columns
// with which the model's tables begin. Now and then it returns another one, as if a user had edited the pipeline.
func Layouts(seed uint64) func() string {
	random, setting := rand.New(rand.NewPCG(seed, 3)), ""
	return func() string {
		if setting == "" || random.IntN(4) == 0 {
			text, _ := json.Marshal([]tablestream.LayoutRule{{Match: "*", Layout: randomLayout(random)}}) // texts always can be
			setting = string(text)
		}
		return setting
	}
}

// firstColumns has the names that newSource gives the columns of each table: an integer, a text and a decimal.
var firstColumns = [][]string{{"c4", "c6", "c8"}, {"c12", "c14", "c16"}, {"c20", "c22", "c24"}}

// randomLayout has fields for all tables, each of which ignores those of the others.
func randomLayout(random *rand.Rand) (l tablestream.Layout) {
	for _, columns := range firstColumns {
		for _, i := range random.Perm(len(columns))[:random.IntN(3)] {
			form := []string{"%s", "bucket(%s, 3)", "truncate(%s, 2)"}[random.IntN(3)]
			l.PartitionBy = append(l.PartitionBy, fmt.Sprintf(form, columns[i]))
		}
		for _, i := range random.Perm(len(columns))[:random.IntN(3)] {
			l.SortBy = append(l.SortBy, columns[i])
		}
	}
	return l
}
