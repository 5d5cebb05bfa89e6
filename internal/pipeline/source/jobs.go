package source

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// askedLoadSignal is the SignalID of the jobs of a load that is not required. Those of a required one have
// [sourcedb.NewTableSignal].
const askedLoadSignal = "load"

// queuedLoad is the load of a stream that has jobs.
type queuedLoad struct {
	sourcedb.Load

	// isRequired is set if the replicas are known to be wrong. The changes before such a load are dropped.
	isRequired bool

	isNotCompared bool // somebody has asked for all its rows
}

// jobQueue holds a job for each source table that waits for a snapshot. The snapshot defines the table, and also reads its
// rows if they are loaded through a topic.
type jobQueue struct{ jobs *[]sourcedb.Job }

func (q jobQueue) isEmpty() bool { return len(*q.jobs) == 0 }

func (q jobQueue) has(topic string) bool {
	return slices.ContainsFunc(*q.jobs, func(job sourcedb.Job) bool { return job.Load.Topic == topic })
}

func (q jobQueue) tablesOf(topic string) (tables []sourcedb.TableRef) {
	for _, job := range *q.jobs {
		if job.Load.Topic == topic {
			tables = append(tables, sourcedb.TableRef{ID: job.Table, Number: job.TableNumber})
		}
	}
	return tables
}

func (q jobQueue) add(table sourcedb.TableRef, l queuedLoad) {
	job := sourcedb.Job{Table: table.ID, TableNumber: table.Number, SignalID: askedLoadSignal, Load: l.Load}
	if l.isRequired {
		job.SignalID = sourcedb.NewTableSignal
	}
	*q.jobs = append(*q.jobs, job)
}

func (q jobQueue) remove(matches func(topic string) bool) {
	*q.jobs = slices.DeleteFunc(*q.jobs, func(job sourcedb.Job) bool { return matches(job.Load.Topic) })
}
